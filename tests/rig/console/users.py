"""Users with a policy of the test's choice, and the console as they see it."""
import contextlib
import json


def statements_of(page, level, bucket):
    return json.loads(page.driver.execute_async_script(
        "const [level, buckets, done] = arguments;"
        "import('/-/console/policy.js').then((policy) => done(policy.allowing({level, buckets, prefix: ''})));",
        level, bucket))["Statement"]


def add_user(store, name, statements):
    policy = json.dumps({"Version": "2012-10-17", "Statement": statements})
    made = store.raw().request("POST", path="/-/users", body=json.dumps({"name": name, "policy": policy}).encode())
    return [json.loads(made.body)[key] for key in ("access_key", "secret_key")]


@contextlib.contextmanager
def signed_in(page, keys):
    page.run("sessionStorage.clear()")
    page.driver.get("about:blank")
    page.sign_in(*keys)
    page.find("nav#menu")
    try:
        yield
    finally:
        page.run("sessionStorage.clear()")
        page.driver.get("about:blank")
        page.driver.get(f"{page.base}/-/console")
        page.complaints()  # of the requests that the user's policy refuses
