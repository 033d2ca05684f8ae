"""The company's computers, each in a network namespace. Programs get only addresses, keys and folders."""
import collections
import json
import os
import pathlib
import re
import shutil
import time

from journey.minio_clock import Relay
from rig.documented import Machine

WAIT_S = 600  # for what the default settings do within minutes
Clip = collections.namedtuple("Clip", "key digest end_s")


def wait_until_none(problem):
    """Polls until @problem() returns nothing, and otherwise fails with what it has returned."""
    end = time.monotonic() + WAIT_S
    while found := problem():
        assert time.monotonic() < end, found
        time.sleep(1)


class Computer(Machine):
    """Subclasses say in boot() what it runs."""

    def __init__(self, company, name):
        super().__init__(company.docs, company.lab.host(), company.folder / name)
        self.name, self.path = name, pathlib.Path(self.folder)
        self.url = f"https://{self.host.address}:9000"
        self.env.update(company.clock, AWS_EC2_METADATA_DISABLED="true", TZ="UTC")
        self.running = []
        self.install_release(company.release)
        company.computers.append(self)

    def install_release(self, programs):
        for name, path in programs.items():
            (self.path / "build" / name).unlink()
            (self.path / "build" / name).symlink_to(path)

    def spawn(self, command):
        self.running.append(self.host.spawn(["bash", "-c", f"exec {command}"], self.path / "log",
                                            self.env, self.folder))

    def boot(self):
        pass

    def shut_down(self):
        while self.running:
            assert self.running.pop().term(60) == 0, f"a program of {self.name} did not stop cleanly"

    def cut_power(self):
        while self.running:
            process = self.running.pop()
            assert process.alive(), f"a program of {self.name} has ended by itself"
            process.kill9()

    def wait(self, command):
        self.until(f"sleep 0.5; {command}", WAIT_S)

    def ask(self, command):
        return json.loads(self.sh(f"godwit {command} --json"))


class Server(Computer):
    def __init__(self, company, name, drives):
        super().__init__(company, name)
        self.options = f"--data data --listen {self.host.address}:9000 --tls auto"
        self.options += "".join(f" --drive {self.path}/disk{i}" for i in range(drives))
        self.ca = self.path / "data/identity/ca.crt"
        self.env.update(GODWIT_ENDPOINT=self.url, GODWIT_CA_BUNDLE=str(self.ca),
                        AWS_SHARED_CREDENTIALS_FILE="data/credentials")

    def boot(self):
        self.spawn(f"godwit server {self.options}")

    def await_ready(self):
        self.wait("godwit status --ready --data data")

    def key_options(self):
        """Returns the options with which another store connects to this one."""
        key, secret = re.findall(r"^aws_\w+ = (\S+)", (self.path / "data/credentials").read_text(), re.M)
        return f"--access-key {key} --secret-key-file <(echo {secret}) --remote-ca {self.ca}"


class Balancer(Computer):
    """nginx, with the lines of BALANCER.md."""

    def __init__(self, company):
        super().__init__(company, "balancer")
        self.servers = company.servers

    def boot(self):
        shown = re.search(r"upstream godwit .*\n.*", self.docs.texts["BALANCER.md"])[0]
        shown = re.sub(r"10\.0\.0\.(\d)", lambda n: self.servers[int(n[1]) - 1].host.address, shown)
        (self.path / "nginx.conf").write_text(
            "load_module /usr/lib/nginx/modules/ngx_stream_module.so;\n"
            f"daemon off; master_process off; pid pid; error_log stderr; events {{}}\nstream {{ {shown} }}\n")
        self.spawn(f"nginx -p {self.path} -e stderr -c nginx.conf")


class Minio(Computer):
    KEY, SECRET = "archive", "the-secret-of-the-archive"

    def __init__(self, company):
        super().__init__(company, "minio")
        self.program, self.ca = company.minio_program, self.path / "relay.crt"
        bridge = self.host.address.rpartition(".")[0] + ".254"  # this process's address in the lab
        self.sh("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=minio -days 730 "
                f"-addext subjectAltName=IP:{bridge} -keyout relay.key -out relay.crt")
        self.url = Relay(bridge, self.ca, self.path / "relay.key", f"{self.host.address}:9000",
                         (self.KEY, self.SECRET), company.time_at).url
        self.env.update(MINIO_ROOT_USER=self.KEY, MINIO_ROOT_PASSWORD=self.SECRET, MINIO_UPDATE="off",
                        AWS_ACCESS_KEY_ID=self.KEY, AWS_SECRET_ACCESS_KEY=self.SECRET,
                        GODWIT_ENDPOINT=self.url, GODWIT_CA_BUNDLE=str(self.ca))

    def boot(self):
        self.spawn(f"{self.program} server --address {self.host.address}:9000 data")

    def key_options(self):
        return f"--access-key {self.KEY} --secret-key-file <(echo {self.SECRET}) --remote-ca {self.ca}"


class Device(Computer):
    def enrol(self, gateway, code):
        self.sh(f"godwit-edge enroll --data agent --gateway {gateway} --code {code}")
        self.boot()
        self.flush()

    def flush(self):
        self.wait("godwit-edge flush --data agent")


class Camera(Device):
    def __init__(self, company, name, seconds):
        super().__init__(company, name)
        self.seconds = seconds
        self.clips = {}  # by its key, the digest of the decoded frames of each clip that must be delivered
        os.mkdir(self.path / "clips")

    def boot(self):
        self.spawn("godwit-edge run --data agent --watch clips --no-watch-leave")

    def film(self, pace=""):
        """ffmpeg writes into the watched folder itself. The noise makes a second take about 1 MiB."""
        name = self.sh("date +%Y%m%dT%H%M%S.%3N.mp4").strip()
        self.sh(f"ffmpeg -v error -y {pace} -f lavfi -i testsrc=size=320x240:rate=15,noise=alls=60:allf=t:all_seed=$RANDOM "
                f"-t {self.seconds} -map 0 -c:v mpeg4 -q:v 2 -flags +global_header -f tee 'clips/{name}|last.mp4'")
        return Clip(f"{self.name}/{name}", self.sh("ffmpeg -v error -i last.mp4 -f md5 -"),
                    float(self.sh("date -r last.mp4 +%s.%N")))

    def expect(self, *clips):
        self.clips |= {clip.key: clip.digest for clip in clips}

    def work(self):
        self.expect(self.film())


class Dashcam(Camera):
    """It films only during a drive, and in real time."""

    def __init__(self, company, name):
        super().__init__(company, name, seconds=3)
        self.recorded = []

    def drive(self, count):
        self.recorded += [self.film("-re") for _ in range(count)]
        return self.recorded[-count:]

    def work(self):
        pass


class Sensor(Device):
    """Its mosquitto has the settings of SOURCES.md."""
    BATCH = 40

    def __init__(self, company, name):
        super().__init__(company, name)
        self.published = 0  # the readings are numbered from 0
        shown = re.search(r"max_queued_messages.*?\n\n", self.docs.texts["SOURCES.md"], re.S)[0]
        (self.path / "mosquitto.conf").write_text("user root\n" + shown.replace("    ", ""))

    def boot(self):
        self.spawn("mosquitto -c mosquitto.conf")
        self.until("mosquitto_pub -t boot -n")
        self.spawn("godwit-edge run --data agent --mqtt mqtt://127.0.0.1:1883 --mqtt-topic 'temp/#'")

    def cut_power(self):
        """Only the agent is killed, because mosquitto would lose its last second."""
        broker = self.running.pop(0)
        super().cut_power()
        assert broker.term() == 0

    def work(self):
        numbers = range(self.published, self.published + self.BATCH)
        (self.path / "batch").write_text("".join(json.dumps({"n": n, "celsius": n % 30}) + "\n" for n in numbers))
        self.sh("mosquitto_pub -q 1 -t temp/now -l < batch")
        self.published += self.BATCH


class Desk(Computer):
    """A person's computer."""

    def connect(self, url, server):
        shutil.copy(server.ca, self.path)
        self.env.update(GODWIT_ENDPOINT=url, GODWIT_CA_BUNDLE="ca.crt", AWS_CA_BUNDLE="ca.crt")
        self.use_aws(url)

    def take_key(self, printed):
        self.env.update(AWS_ACCESS_KEY_ID=re.search(r"access key +(\S+)", printed)[1],
                        AWS_SECRET_ACCESS_KEY=re.search(r"secret key +(\S+)", printed)[1])
