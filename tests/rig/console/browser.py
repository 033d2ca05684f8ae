"""Chromium without a window, with what tests of the console ask again and again.

One browser takes seconds to start: a file of tests shares one.
"""
import contextlib
import ctypes
import os
import shutil
import subprocess
import tempfile

from selenium import webdriver
from selenium.common.exceptions import TimeoutException, WebDriverException
from selenium.webdriver.chrome.options import Options
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.support.ui import Select, WebDriverWait

from rig import server as server_module
from rig.util import exclusive

FLAGS = ["--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run",
         "--disable-background-networking", "--disable-component-update",
         "--disable-sync", "--no-proxy-server"]
BUILD = os.path.dirname(os.path.abspath(server_module.GODWIT))
PICTURES = os.path.join(BUILD, "console")
CLONE_NEWNET = 0x40000000
# Chromium says this of any page that comes by plain HTTP from a host name. The page for signing in warns of that itself.
PLAIN_HTTP_NOTE = "The Cross-Origin-Opener-Policy header has been ignored"
SIZES = {"desktop": (1440, 900), "phone": (390, 800)}


@contextlib.contextmanager
def own_network():
    """Loopback alone, for all that is started meanwhile. Chromium breaks off what it
    loads whenever an interface of the machine comes or goes (ERR_NETWORK_CHANGED), as
    those of other tests do. Who may not make a network shares the machine's."""
    libc = ctypes.CDLL(None)
    before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    made = libc.unshare(CLONE_NEWNET) == 0
    if made:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    try:
        yield
    finally:
        if made:
            libc.setns(before, CLONE_NEWNET)
        os.close(before)


class Browser:
    def __init__(self, base):
        self.base = base
        self.profile = tempfile.mkdtemp(prefix="godwit-browser.")
        options = Options()
        options.binary_location = "/usr/bin/chromium"
        for flag in [*FLAGS, f"--user-data-dir={self.profile}",
                     *(["--no-sandbox"] if os.geteuid() == 0 else [])]:
            options.add_argument(flag)
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        options.accept_insecure_certs = True  # of the store's own
        os.environ["NO_PROXY"] = "localhost,127.0.0.1"
        self.driver = webdriver.Chrome(
            service=Service("/usr/bin/chromedriver"), options=options)
        self.resize("desktop")

    def close(self):
        self.driver.quit()
        shutil.rmtree(self.profile, ignore_errors=True)

    # Looking.
    def run(self, script, *arguments):
        return self.driver.execute_script(script, *arguments)

    def until(self, judge, what="it", seconds=20):
        def quietly(_):
            try:
                return judge()
            except WebDriverException:  # replaced while we looked
                return False
        try:
            return WebDriverWait(self.driver, seconds, 0.03).until(quietly)
        except TimeoutException:
            raise AssertionError(
                f"{what} did not come; the page says:\n{self.text()}\n"
                f"{self.complaints()}") from None

    def find(self, css):
        return self.until(
            lambda: self.driver.find_element(By.CSS_SELECTOR, css), css)

    def text(self, css="body"):
        return self.run("return document.querySelector(arguments[0])"
                        "?.innerText ?? ''", css)

    def sees(self, words, css="body"):
        self.until(lambda: words in self.text(css), f'"{words}"')

    def complaints(self):
        """What the browser's own console has heard since it was asked last."""
        return [line["message"] for line in self.driver.get_log("browser")
                if line["level"] in ("SEVERE", "WARNING") and PLAIN_HTTP_NOTE not in line["message"]]

    def heard_refusal(self, status):
        """Nothing but answers of this status, at least one."""
        lines = self.complaints()
        assert lines and all(f"status of {status}" in line for line in lines)

    def judge_by(self, axe, rules=None):
        """What axe-core finds, by all its rules or these: the rule, and where."""
        if not self.run("return typeof axe === 'object'"):
            self.run(axe)
        return self.driver.execute_async_script("""
            const [rules, done] = arguments;
            axe.run(document, {resultTypes: ["violations"], iframes: false,
                               ...(rules && {runOnly: rules})}).then((result) =>
                done(result.violations.map((v) =>
                    [v.help, v.nodes.map((n) => n.target.join(" "))])));""", rules)

    # Doing.
    def go(self, place):
        """To a page of the console, and wait until it is drawn."""
        self.run("""
            const main = document.querySelector("main");
            main.setAttribute("aria-busy", "true");
            if (location.hash === arguments[0]) {
                dispatchEvent(new Event("godwit-changed"));
            } else {
                location.hash = arguments[0];
            }""", place)
        self.until(lambda: self.run("return !document.querySelector("
                                    "'main').hasAttribute('aria-busy')"), place)

    def press(self, label, css="button, a, summary"):
        """What a person would press: by its text, or by its name if it shows
        none; in a dialog, when one is open. What is drawn anew or moves away
        under the pointer is looked for again."""
        def pressed():
            found = self.run("""
                const root = [...document.querySelectorAll("dialog[open]")].pop() ?? document;
                const found = [...root.querySelectorAll(arguments[1])].find((x) =>
                    (x.ariaLabel ?? x.innerText.trim()) === arguments[0] &&
                    !x.disabled && !x.ariaDisabled);
                window.missed = true;
                found?.addEventListener("click", () => { window.missed = false; },
                                        {once: true, capture: true});
                return found;""", label, css)
            if found:
                found.click()
            return found and not self.run("return window.missed")
        self.until(pressed, f'the button "{label}"')

    def fill(self, **fields):
        for name, value in fields.items():
            field = self.find(f"[name={name}]")
            field.clear()
            field.send_keys(value)

    def choose(self, **fields):
        """Pick options of lists by their text."""
        for name, words in fields.items():
            Select(self.find(f"select[name={name}]")).select_by_visible_text(words)

    def save(self):
        """Send a form to its review, and accept that."""
        self.press("Review")
        self.press("Save")
        self.settled()

    def settled(self):
        """Wait until dialogs have closed and the page is drawn."""
        self.until(lambda: self.run(
            "return !document.querySelector('dialog, main[aria-busy]')"), "the page")

    def sign_in(self, access, secret):
        self.driver.get(f"{self.base}/-/console")
        self.fill(access=access, secret=secret)
        self.press("Sign in")

    def resize(self, name):
        width, height = SIZES[name]
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1,
            "mobile": False})

    def colours(self, scheme):
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [
            {"name": "prefers-color-scheme", "value": scheme}]})

    def look_at(self, place, name, axe, rules=None):
        """A picture of a page, @name in front; gives what axe-core finds. It may not be
        wider than the window, nor ask another host."""
        self.go(f"#/{place}")
        self.picture(f"{name}-{place.replace('/', '-')}")
        assert self.too_wide() == [], place
        assert self.run("""return performance.getEntriesByType("resource")
            .filter((r) => new URL(r.name).origin !== origin)""") == []
        return self.judge_by(axe, rules) if axe else []

    def look(self, name, at="main"):
        """Pictures of the page as it is, at both sizes. It may not be wider than either."""
        for size in "phone", "desktop":
            self.resize(size)
            self.run("arguments[0].scrollIntoView()", self.find(at))
            self.picture(f"{size}-{name}")
            assert self.too_wide() == []

    def too_wide(self):
        """The parts of the page that hide some of their content sideways."""
        return self.run("""
            return [...document.querySelectorAll("html, main, .scroll, .tabs, dialog")]
                .filter((e) => e.scrollWidth > e.clientWidth)
                .map((e) => e.ariaLabel ?? e.tagName)""")

    def picture(self, name):
        os.makedirs(PICTURES, exist_ok=True)
        self.driver.save_screenshot(os.path.join(PICTURES, f"{name}.png"))


def fetch_axe():
    """The text of axe-core, which finds what is hard to use for some; or None.
    Fetched once, into the build folder."""
    folder = os.path.join(BUILD, "axe")
    path = os.path.join(folder, "node_modules/axe-core/axe.min.js")
    with exclusive("axe"):  # two runs of npm in one folder remove each other's files
        if not os.path.exists(path):
            try:
                subprocess.run(["npm", "install", "--prefix", folder, "--no-audit",
                                "--no-fund", "--silent", "axe-core@4"],
                               timeout=60, check=True, capture_output=True)
            except (OSError, subprocess.SubprocessError):
                return None
    with open(path, encoding="utf-8") as file:
        return file.read()
