// The confirmation of a deletion that cannot be undone, or that has more than a few photos.

import { now } from "../service/clock.js";
import { isDeletionUndoable, UNDO_WINDOW_S } from "../service/deletion.js";
import { trashMs } from "../service/session.js";
import { h } from "./preact.js";
import { t } from "./text.js";
import { button, dayAndTime, openDialog } from "./ui.js";

const MAX_UNCONFIRMED = 5; // photos: few enough to see at a glance what has vanished

/** Call *remove*, which deletes *n* photos (null if unknown), after a question if one is needed. */
export function confirmDeletion(n, remove) {
  if (isDeletionUndoable() && n !== null && n <= MAX_UNCONFIRMED) return remove();
  const confirm = () => {
    dialog.close();
    remove();
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "delete-title", "aria-describedby": "delete-help" },
    h("h2", { id: "delete-title" }, n === null ? t("gallery.deleteAll") : t("gallery.deleteTitle", { n })),
    h("p", { id: "delete-help" }, consequence()),
    h(
      "p",
      { class: "row" },
      button(t("gallery.keep"), { onClick: () => dialog.close() }),
      button(t("photo.delete"), { kind: "risky", onClick: confirm }, "trash"),
    ),
  );
}

function consequence() {
  if (trashMs()) return t("gallery.deleteToTrash", { time: dayAndTime(now() + trashMs()) });
  return isDeletionUndoable() ? t("gallery.deleteSoonFinal", { n: UNDO_WINDOW_S }) : t("gallery.deleteHelp");
}
