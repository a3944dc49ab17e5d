// The confirmation of a deletion that cannot be undone.

import { isDeletionUndoable } from "../service/deletion.js";
import { t } from "./text.js";
import { button, el, openDialog } from "./ui.js";

/** Call *remove*, which deletes *n* photos (null if unknown): at once if it can be undone, else after a question. */
export function confirmDeletion(n, remove) {
  if (isDeletionUndoable()) return remove();
  const confirm = () => {
    dialog.close();
    remove();
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "delete-title", "aria-describedby": "delete-help" },
    el("h2", { id: "delete-title" }, n === null ? t("gallery.deleteAll") : t("gallery.deleteTitle", { n })),
    el("p", { id: "delete-help" }, t("gallery.deleteHelp")),
    el(
      "p",
      { class: "row" },
      button(t("gallery.keep"), { onclick: () => dialog.close() }),
      button(t("photo.delete"), { kind: "risky", onclick: confirm }, "trash"),
    ),
  );
}
