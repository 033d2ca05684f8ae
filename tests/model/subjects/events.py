"""A webhook, which must hear of every upload, also of those during its outages."""
import types

from model.ledger import BUCKET
from model.lines import CUTS, Line
from model.rules import Fault, Rule, begin, need, restored, soon, step
from rig.events.receiver import Receiver

RULE = ("<QueueConfiguration><Queue>arn:aws:sqs:::hook</Queue>"
        "<Event>s3:ObjectCreated:*</Event></QueueConfiguration>")


@begin
def start_webhook(w):
    receiver = Receiver()
    w.events = types.SimpleNamespace(receiver=receiver, line=Line(receiver.port), first=None)
    w.shell.note(f"# Start a webhook on port {w.events.line.port}.")


def notify(w, rule):
    w.store.send("PUT", BUCKET, {"notification": ""},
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
