// The toast of the latest deletion, shown for as long as it can be undone.

import { now } from "../service/clock.js";
import { latestDeletion, onDeletion, undoDeletion } from "../service/deletion.js";
import { h, render } from "./preact.js";
import { restoreAll, restoreEach } from "./restore.js";
import { t } from "./text.js";
import { button, isForDialog, isTyping, toast } from "./ui.js";

let hiding = 0;

function draw(container) {
  const deletion = latestDeletion();
  clearTimeout(hiding);
  if (!deletion) return render(null, container);
  const content = [
    h("span", {}, t("gallery.deleted", { n: deletion.n })),
    // Each deletion has its own button, so that a second press does not undo the deletion before.
    button(t("common.undo"), {
      key: deletion,
      kind: "plain",
      "aria-keyshortcuts": "Control+Z",
      onClick: undoDeletion,
    }),
  ];
  render(content, container);
  hiding = setTimeout(draw, Math.max(0, deletion.until - now()), container);
}

/** Show deletions in every view; Ctrl Z undoes them. */
export function showDeletions() {
  const container = document.getElementById("undo");
  onDeletion((name, ...details) => {
    if (name === "done") toast(t("gallery.deleted", { n: details[0] }));
    if (name === "restore") restoreEach(details[0]);
    if (name === "restoreJob") restoreAll({ deleted_by_job: details[0] });
    if (name === "refused") toast(t("gallery.notDeleted", { reason: details[0].message }));
    if (name === "notUndone") toast(t("trash.refused", { reason: details[0].message }));
    if (name === "failed") toast(t("gallery.stillThere", { n: details[0].length, reason: details[1] ?? "" }).trim());
    draw(container);
  });
  draw(container);
  addEventListener("keydown", (event) => {
    const { key, ctrlKey, metaKey, shiftKey, repeat, target } = event;
    if (key !== "z" || !(ctrlKey || metaKey) || shiftKey || repeat || event.defaultPrevented) return;
    if (isTyping(target) || isForDialog(event) || !latestDeletion()) return;
    event.preventDefault();
    undoDeletion();
  });
}
