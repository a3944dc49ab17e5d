// The actions for the selected photos, or else for the focused one.

import { confirmDeletion } from "../../../parts/confirm-deletion.js";
import { t } from "../../../parts/text.js";
import { toast } from "../../../parts/ui.js";
import { maySetPrivate, openVisibilityDialog } from "../../../parts/visibility.js";
import { countChosen, readChosen } from "../../../service/chosen.js";
import { deletePhotos } from "../../../service/deletion.js";
import { MAX_IDS } from "../../../service/jobs.js";
import { may, mayEdit } from "../../../service/session.js";
import { openDownload } from "../../../sharing/download.js";
import { openLinks } from "../../../sharing/links.js";
import { focusedPhoto } from "../grid.js";
import { writeAltTexts } from "./alt-texts.js";
import { comparePhotos, MAX_COMPARED } from "./compare.js";
import { creditChosen } from "./credit.js";
import { rejectChosen } from "./reject.js";
import { reprocess } from "./reprocess.js";

/**
 * The actions in the order of the bar. On phones, the `second` ones are in a menu.
 * An action waits until the selection is settled, unless it `showsEach` photo before it does anything.
 * @type {Record<string, {key: string, icon: string, allowed?: () => boolean, second?: boolean, showsEach?: boolean}>}
 */
export const ACTIONS = {
  links: { key: "l", icon: "copy" },
  download: { key: "d", icon: "save" },
  compare: { key: "c", icon: "photos", second: true, showsEach: true },
  credit: { key: "k", icon: "tag", allowed: mayEdit, second: true },
  altText: { key: "t", icon: "code", allowed: mayEdit, second: true, showsEach: true },
  visibility: { key: "v", icon: "lock", allowed: maySetPrivate, second: true },
  again: { key: "p", icon: "again", allowed: () => may("operate"), second: true },
  reject: { key: "r", icon: "hidden", allowed: () => may("review") },
  remove: { key: "Delete", icon: "trash", allowed: mayEdit },
};

let isWaiting = false; // for the photos of an action

export const isAllowed = (name) => ACTIONS[name].allowed?.() ?? true;

/** Whether the focus is in the gallery or in the bar. */
const hasFocus = () => Boolean(document.activeElement.closest(".gallery, .selection"));

/**
 * Return a function that runs an action by its name.
 * @param {import("./controller.js").SelectionController} controller
 * @param {import("../grid.js").Grid} grid
 */
export function actionRunner(controller, grid) {
  const { list, selection } = controller;
  const loaded = (photos) => (selection.isEmpty ? photos : selection.known);

  /** Return a function that gets the errors by photo, and leaves only those of the *photos* selected. */
  function keepFailed(photos) {
    const { version } = selection;
    const last = loaded(photos).at(-1);
    return (errors) => {
      const focused = hasFocus(); // the bar disappears with the selection
      controller.keep([...errors.keys()], (photo) => errors.get(photo).message, version);
      const next = list.has(last) ? last : list.photos[0];
      if (focused && next && selection.isEmpty) grid.focus(next);
    };
  }

  const handlers = {
    links: openLinks,
    download: (photos, n) => openDownload(photos, loaded(photos), n),
    compare: (photos) =>
      Array.isArray(photos) && photos.length > 1 && photos.length <= MAX_COMPARED
        ? comparePhotos(photos, (photo) => controller.set([photo], false))
        : toast(t("gallery.compareHelp", { n: MAX_COMPARED })),
    credit(photos, n) {
      const { version } = selection;
      return creditChosen(photos, n, (reasons) =>
        controller.keep([...reasons.keys()], (photo) => reasons.get(photo), version),
      );
    },
    altText: writeAltTexts,
    again(photos, n) {
      const { version } = selection;
      reprocess(photos, loaded(photos), n, (failed, reasonOf) => controller.keep(failed, reasonOf, version));
    },
    visibility: (photos, n) => openVisibilityDialog(photos, n, keepFailed(photos)),
    reject: (photos, n) => rejectChosen(photos, n, keepFailed(photos)),
    async remove(selected) {
      const known = loaded(selected);
      // A deletion job refuses the term `public=false`, which also finds unfinished uploads. So name the photos.
      const needsIds = selected.public === "false";
      const photos = needsIds ? await readChosen(selected, { limit: MAX_IDS + 1 }) : selected;
      if (photos.length > MAX_IDS) return toast(t("visibility.deleteLimit", { limit: MAX_IDS }));
      const at = list.photos.indexOf(known.at(-1));
      const next = list.photos[at + 1] ?? list.photos.findLast((photo) => !known.includes(photo));
      const focused = hasFocus();
      const n = await countChosen(photos); // the size of the selection may be an estimate, or unknown
      confirmDeletion(n, () => {
        deletePhotos(photos, known);
        controller.clear();
        if (focused && next) grid.focus(next);
      });
    },
  };

  async function chosen(name) {
    if (selection.isEmpty) {
      const photo = focusedPhoto();
      return photo?.id ? [photo] : [];
    }
    if (!ACTIONS[name].showsEach) await selection.settle();
    return selection.chosen();
  }

  return async (name) => {
    if (isWaiting) return; // keys that were typed for the dialog must start no other action
    isWaiting = true;
    try {
      const photos = await chosen(name).finally(() => {
        isWaiting = false;
      });
      if (!photos) return toast(t("gallery.selectionLimit", { limit: MAX_IDS }));
      const n = selection.isEmpty ? photos.length : selection.size;
      if (!Array.isArray(photos) || photos.length) await handlers[name](photos, n);
    } catch (error) {
      toast(t("sharing.unread", { reason: error.message }));
    }
  };
}
