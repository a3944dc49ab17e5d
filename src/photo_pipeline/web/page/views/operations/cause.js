// One cause of failures: its explanation, its files, and dry run, replay and discard.

import { useLoaded } from "../../parts/hooks.js";
import { failure, stageName } from "../../parts/messages.js";
import { h, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { clock, count, day, icon, shortDay } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { CauseActions } from "./cause-actions.js";
import { CauseFiles } from "./cause-files.js";
import { moment } from "./hours.js";

/** 01:44 of today, else the day: as short as it can be. */
const when = (at) => (day(at, now()).days === 0 ? clock(at) : shortDay(at));

/** An item of the list of causes; *changed* is called after a replay or a discard. */
export function Cause({ cause, isEvent, startsOpen, changed }) {
  const { title, advice } = failure(cause.error.code);
  const id = `cause-${cause.fingerprint}`;
  const [isOpen, setOpen] = useState(startsOpen);
  const letter = useLoaded(() => (isOpen ? fetchJson(`/dead/${cause.example}`).catch(() => null) : null), [isOpen]);
  const traceback = letter?.error.traceback || cause.error.message;
  const first = cause.count > 1 && ` ${t("operations.firstOfThem", { when: moment(cause.first_died_at) })}`;
  return h(
    "li",
    { class: isOpen ? "open" : null },
    h(
      "button",
      { type: "button", class: "cause", "aria-expanded": isOpen, "aria-controls": id, onClick: () => setOpen(!isOpen) },
      icon("right"),
      h("b", {}, title),
      h("span", { class: "where" }, stageName(cause.stage)),
      h("span", { class: "when" }, when(cause.last_died_at)),
      h("strong", { class: cause.isAlarm ? "alarm" : null }, count(cause.count)),
    ),
    h(
      "div",
      { id, hidden: !isOpen },
      h("p", {}, advice, first),
      h(CauseFiles, { cause, isEvent, isOpen }),
      h(CauseActions, { cause, isEvent, changed }),
      h(
        "details",
        {},
        h("summary", {}, h("code", {}, cause.error.code)),
        h("pre", { tabindex: 0, role: "region", "aria-label": t("photo.traceback") }, traceback),
      ),
    ),
  );
}
