// Asks whose text wins when somebody else has changed a field with a draft.

import { dropDraft, overruleRival, rivalOf } from "../service/drafts.js";
import { h } from "./preact.js";
import { t } from "./text.js";
import { button } from "./ui.js";

/** The status of a field whose draft has a rival; else false. */
export function rivalStatus(id, name) {
  const rival = rivalOf(id, name);
  return rival !== undefined && t("photo.changedMeanwhile", { text: rival || "–" });
}

/** The buttons that settle it: one calls *save*, the other *show* with the rival text. Both focus the *field*. */
export function rivalChoice(id, name, field, { save, show }) {
  const rival = rivalOf(id, name);
  if (rival === undefined) return null;

  function keepMine() {
    overruleRival(id, name);
    field.current.focus();
    save();
  }

  function takeTheirs() {
    dropDraft(id, name);
    field.current.focus();
    show(rival);
  }

  return h(
    "span",
    { class: "row rivals" },
    button(t("photo.keepMine"), { onClick: keepMine }),
    button(t("photo.takeTheirs"), { onClick: takeTheirs }),
  );
}
