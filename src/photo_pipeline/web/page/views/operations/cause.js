// One cause of failures: its explanation, its files, and dry run, replay and discard.

import { failure, stageName } from "../../parts/messages.js";
import { t } from "../../parts/text.js";
import { clock, count, day, el, icon, shortDay } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { actionsOf } from "./cause-actions.js";
import { filesNode } from "./cause-files.js";
import { moment } from "./hours.js";

/** 01:44 of today, else the day: as short as it can be. */
const when = (at) => (day(at, now()).days === 0 ? clock(at) : shortDay(at));

/** An item of the list of causes; *changed* is called after a replay or a discard. */
export function causeItem(cause, isEvent, changed) {
  const { title, advice } = failure(cause.error.code);
  const id = `cause-${cause.fingerprint}`;
  let n = 0;
  const [last, number, first] = [el("span", { class: "when" }), el("strong"), el("span")];
  const files = filesNode(cause, isEvent);
  const actions = actionsOf(cause, isEvent, changed);
  const traceback = el(
    "pre",
    { tabindex: "0", role: "region", "aria-label": t("photo.traceback") },
    cause.error.message,
  );
  const body = el(
    "div",
    { id, hidden: true },
    el("p", {}, advice, first),
    files.node,
    actions.node,
    el("details", {}, el("summary", {}, el("code", {}, cause.error.code)), traceback),
  );
  const header = el(
    "button",
    {
      type: "button",
      class: "cause",
      "aria-expanded": "false",
      "aria-controls": id,
      onclick: () => (body.hidden ? open() : toggle(false)),
    },
    icon("right"),
    el("b", {}, title),
    el("span", { class: "where" }, stageName(cause.stage)),
    last,
    number,
  );
  const node = el("li", {}, header, body);

  async function open() {
    toggle(true);
    files.read();
    const letter = await fetchJson(`/dead/${cause.example}`).catch(() => null);
    if (letter?.error.traceback) traceback.textContent = letter.error.traceback;
  }
  function toggle(on) {
    body.hidden = !on;
    node.className = on ? "open" : "";
    header.setAttribute("aria-expanded", String(on));
  }

  function update(latest) {
    const changes = latest.count !== n;
    n = latest.count;
    last.textContent = when(latest.last_died_at);
    number.textContent = count(n);
    first.textContent = n > 1 ? ` ${t("operations.firstOfThem", { when: moment(latest.first_died_at) })}` : "";
    if (!changes) return;
    files.update(latest);
    actions.update(latest);
    if (!body.hidden) files.read();
  }
  return { node, update, open };
}
