"""A webhook, which must hear of every upload, also of those during its outages."""
import json
import time
import types

from model import clients
from model.ledger import BUCKET
from model.lines import CUTS, Line
from model.rules import Fault, Rule, begin, need, restored, soon, step, wait_for
from rig.events.receiver import Receiver

RULE = ("<QueueConfiguration><Queue>arn:aws:sqs:::hook</Queue>"
        "<Event>s3:ObjectCreated:*</Event></QueueConfiguration>")
# A full message of 100 events takes longer than the 10 seconds in which a target must answer.
BURST, SECONDS_PER_EVENT = 110, 0.11


@begin
def start_webhook(w):
    receiver = Receiver()
    w.events = types.SimpleNamespace(receiver=receiver, line=Line(receiver.port), first=None, had_burst=False)
    w.shell.note(f"# Start a webhook on port {w.events.line.port}.")


def notify(w, rule, bucket=BUCKET):
    w.store.send("PUT", bucket, {"notification": ""},
                 body=f"<NotificationConfiguration>{rule}</NotificationConfiguration>")


@step("event target add", weight=3)
def subscribe(w):
    need(w.events.first is None and not w.troubles)
    w.store.order(f"event target add hook --url http://127.0.0.1:{w.events.line.port}/")
    notify(w, RULE)
    w.events.first = len(w.ledger.versions)


@step("event target rm", weight=0.3)
def unsubscribe(w):
    need(w.events.first is not None)
    notify(w, "")
    w.events.first = None
    w.store.order("event target rm hook")


@step(how=CUTS)
def cut_off_webhook(w, how):
    w.cut("webhook", w.events.line, how=how)


def start_slow_webhook(w):
    def take(path, headers, body):
        time.sleep(SECONDS_PER_EVENT * len(json.loads(body).get("Records", [])))
        return Receiver.take(receiver, path, headers, body)

    receiver = Receiver()
    receiver.take = take
    receiver.server.handle_error = lambda *_: None  # the store hangs up on an answer that is late
    w.shell.callback(receiver.stop)
    w.shell.note(f"# Start a webhook on port {receiver.port}, which works for {SECONDS_PER_EVENT} s on each event.")
    return receiver


@step("event target add", weight=0.3)
def send_burst_to_slow_webhook(w):
    """Patience lasts for as long as new events arrive."""
    def unheard():
        return keys - {key for _, key in receiver.names()}

    need(not w.troubles and not w.events.had_burst)
    w.events.had_burst = True
    receiver, bucket, keys = start_slow_webhook(w), w.ledger.name("burst"), {f"{number:03}" for number in range(BURST)}
    w.store.make_bucket(bucket)
    w.store.order(f"event target add slow --url http://127.0.0.1:{receiver.port}/")
    notify(w, RULE.replace(":hook", ":slow"), bucket)
    w.store.order("job pause events")
    clients.write_crowd(w.store, [f"{bucket}/{key}" for key in sorted(keys)])
    w.store.order("job resume events")
    while missing := unheard():
        if not wait_for(lambda: unheard() != missing):
            w.report(Fault(Rule.KEPT, "a slow webhook never gets some events", f"{len(missing)} of {BURST}"))
            break
    notify(w, "", bucket)
    w.store.order("event target rm slow")


@restored
def follow_restored_rule(w, _):
    w.events.first = len(w.ledger.versions) if b":hook" in w.store.get(BUCKET, {"notification": ""}).body else None


@soon
def uploads_are_announced(w):
    if w.events.first is None or w.troubles:
        return
    heard = [key for _, key in w.events.receiver.names()]
    written = [version.key for version in w.ledger.versions[w.events.first:]]
    for key in set(written):
        if heard.count(key) < written.count(key):
            yield Fault(Rule.KEPT, "an upload is never announced", key)
