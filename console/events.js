// The targets of events, and their queues.

import { admin, may, stored, unchanged, vacant } from "./api.js";
import { aside, ask, badge, button, changed, empty, facts, field, h, head, hint, live, para, redraw,
  small, sure, table } from "./dom.js";
import { ago, count, some } from "./format.js";

async function set(t = {}) {
  const made = await ask({
    title: t.name ? `Edit ${t.name}` : "Add a target", verb: t.name ? "Save" : "Add",
    body: [
      !t.name && field("Name", { name: "name", required: true, maxlength: 64,
        pattern: "[A-Za-z0-9_\\-]+" },
      "Use letters, digits, hyphens and underscores. Buckets refer to the target by this name."),
      field("URL", { name: "url", required: true, spellcheck: "false",
        value: t.url ?? "", placeholder: "https://HOST/PATH" },
      "An HTTP endpoint that returns 2xx once it has stored the event, or a broker: " +
        "kafka://HOST/TOPIC, amqp://HOST?routing-key=QUEUE, mqtt://HOST/TOPIC, " +
        "nats://HOST/SUBJECT, redis://HOST?stream=NAME or " +
        "postgres://USER@HOST/DATABASE?table=NAME. Add +tls to a broker's scheme for TLS."),
      field("Secret", { name: "secret", minlength: 16, maxlength: 256,
        autocomplete: "off" },
      "For an HTTP endpoint: the store signs events with it. " +
        `Leave it empty to ${t.name ? "keep it" : "generate one"}.`),
      field("Password", { name: "password", type: "password", maxlength: 1024,
        autocomplete: "new-password" },
      `For a broker. It is never shown again.${t.name
        ? " Leave it empty to keep it for the same user and hosts." : ""}`),
      field("Queue length", { name: "room", type: "number", min: 1,
        max: 10000000, value: t.room ?? 100000 },
      "When the queue is full, further events are lost and counted."),
    ],
    act: async ({ name = t.name, url, secret, password, room }) => {
      if (t.name) await unchanged(t, stored("events", name, "targets"), ["url", "room"]);
      else await vacant(name, stored("events", name, "targets"));
      return admin("POST", "events", {}, { body: JSON.stringify({ name, url, room: Number(room),
        ...(secret && { secret }), ...(password && { password }) }) });
    },
  });
  if (!made) return;
  if (made.secret) {
    await ask({ title: `Secret of ${made.name}`, body: [
      para("The secret is shown only now. With it the target can verify that a ",
        "message comes from this store."), facts([["Secret", h("code", {}, made.secret)]])] });
  }
  changed();
}

const remove = (name) => sure("Remove", name, 
  "A target can be removed only if no bucket sends events to it.",
  () => admin("DELETE", "events", { name }));

const row = (t) => [
  [h("b", {}, t.name), aside(` ${t.url}`)],
  [t.trouble ? badge("bad", "failing") : badge("good", t.sent ? "ok" : "ready"),
    t.trouble && aside(` ${t.trouble}, ${ago(t.trouble_ms, Date.now())}`),
    t.refused > 0 && h("small", { class: "wrong" }, ` ${some(t.refused, "event")} refused`),
    t.lost > 0 && h("small", { class: "wrong" }, ` ${some(t.lost, "event")} lost`)],
  count(t.waiting), count(t.sent),
  [may("AdminEventTarget") && small("Edit", t.name, () => set(t)),
    may("AdminEventTargetRemove") && small("Remove", t.name, () => remove(t.name))]];

export async function show(_, signal) {
  const body = h("div", {});

  async function look() {
    const { targets } = await admin("GET", "events", {}, { signal });
    redraw(body, [targets.length > 0 ? table("Targets", [["Target", "long"],
      ["State", "long"], ["Queued", "number"], ["Sent", "number side"],
      ["", "do"]], targets.map(row))
      : empty("No targets yet", para("A target is an HTTP endpoint or a message broker ",
        "that gets events when objects are created or deleted. ",
        "Events are queued while it is down."))]);
  }

  await live(look, signal);
  return { title: "Events", content: [
    head("Events",
      may("AdminEventTarget") && button("Add a target", () => set(), "primary")),
    hint("Targets receive event notifications. Choose the events in the settings of each bucket."), body] };
}
