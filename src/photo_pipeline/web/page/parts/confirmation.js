// A question whether to act on photos, or to keep them as they are.

import { h } from "./preact.js";
import { t } from "./text.js";
import { button, openDialog } from "./ui.js";

/** Ask, and call *act* if the user agrees. The ids of the *title* and the *help* begin with *name*. */
export function openConfirmation({ name, title, help, label, kind, icon = null, cancel = t("gallery.keep") }, act) {
  const confirm = () => {
    dialog.close();
    act();
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": `${name}-title`, "aria-describedby": `${name}-help` },
    h("h2", { id: `${name}-title` }, title),
    h("p", { id: `${name}-help` }, help),
    h(
      "p",
      { class: "row" },
      button(cancel, { onClick: () => dialog.close() }),
      button(label, { kind, onClick: confirm }, icon),
    ),
  );
}

/** Ask whether to undo the job with this *id*. */
export function confirmUndo(id, help, undo) {
  const question = {
    name: "undo-job",
    title: t("operations.undoJob", { id }),
    help,
    label: t("common.undo"),
    kind: "main",
    icon: "undo",
  };
  openConfirmation(question, undo);
}
