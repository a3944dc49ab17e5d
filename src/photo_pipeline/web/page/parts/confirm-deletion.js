// The confirmation of a deletion that cannot be undone, or that has more than a few photos.

import { now } from "../service/clock.js";
import { isDeletionUndoable, UNDO_WINDOW_S } from "../service/deletion.js";
import { trashMs } from "../service/session.js";
import { openConfirmation } from "./confirmation.js";
import { t } from "./text.js";
import { dayAndTime } from "./ui.js";

const MAX_UNCONFIRMED = 5; // photos: few enough to see at a glance what has vanished

/** Call *remove*, which deletes *n* photos (null if unknown), after a question if one is needed. */
export function confirmDeletion(n, remove) {
  if (isDeletionUndoable() && n !== null && n <= MAX_UNCONFIRMED) return remove();
  const question = {
    name: "delete",
    title: n === null ? t("gallery.deleteAll") : t("gallery.deleteTitle", { n }),
    help: consequence(),
    label: t("photo.delete"),
    kind: "risky",
    icon: "trash",
  };
  openConfirmation(question, remove);
}

function consequence() {
  if (trashMs()) return t("gallery.deleteToTrash", { time: dayAndTime(now() + trashMs()) });
  return isDeletionUndoable() ? t("gallery.deleteSoonFinal", { n: UNDO_WINDOW_S }) : t("gallery.deleteHelp");
}
