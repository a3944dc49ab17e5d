// The actions for a photo: edit, cover, replace, copy as HTML, reject, preserve, reprocess, download, delete.

import { openPresetDialog } from "../../parts/preset-dialog.js";
import { t } from "../../parts/text.js";
import { button, linkButton, openDialog, toast } from "../../parts/ui.js";
import { apiUrl, post } from "../../service/api.js";
import { draftOf } from "../../service/drafts.js";
import { flaggedLines, held, inProgress, isRejected } from "../../service/photos.js";
import { changeSeenPicture } from "../../service/seen-picture.js";
import { may, mayEdit } from "../../service/session.js";
import { openEmbed } from "../../sharing/embed.js";
import { openPreserveDialog } from "../review/preservation.js";
import { openRejectDialog } from "../review/reject-dialog.js";
import { reject } from "../review/rejections.js";
import { openCover } from "./cover/cover.js";
import { wholePictureUrl } from "./cover/picture.js";
import { openEditor } from "./editor/editor.js";
import { chooseReplacement } from "./replace.js";

/**
 * The buttons of the bar. In a narrow window, the `second` ones are in a menu.
 * @param {import("./state.js").PhotoState} state
 */
export function actions(state, remove, edited) {
  const photo = state.document;
  const isIdle = !inProgress(photo);
  // The menu is rendered only once, so each action reads the latest status document.
  const action = (name, text, iconName, run, kind = "quiet") =>
    button(text, { key: name, kind, "data-name": name, onClick: () => run(state.document) }, iconName);
  const preserve = (latest) => openPreserveDialog(latest, (document) => state.accept(document));
  const mayCover = isIdle && !held(photo) && (mayEdit() || may("review"));
  const second = (kind) =>
    [
      mayCover && action("cover", t("cover.open"), "cover", (latest) => cover(latest, edited), kind),
      may("review") && action("preserve", t("review.preserve.open"), "shield", preserve, kind),
      isIdle && may("operate") && action("again", t("photo.again"), "again", reprocess, kind),
      photo.links.original &&
        linkButton(
          t("photo.original"),
          apiUrl(photo.links.original),
          { key: "original", class: `button ${kind}`, download: photo.filename },
          "save",
        ),
      mayEdit() && action("delete", t("photo.delete"), "trash", remove, `${kind} risky`),
    ].filter(Boolean);
  const more = { kind: "quiet others", "aria-haspopup": "dialog" };
  const others = second("quiet second");
  return [
    isIdle &&
      !held(photo) &&
      mayEdit() &&
      action("edit", t("editor.open"), "crop", (latest) => openEditor(latest, edited)),
    isIdle && mayEdit() && may("upload") && action("replace", t("photo.replace.open"), "upload", chooseReplacement),
    isIdle && !held(photo) && photo.renditions.length > 0 && action("embed", t("sharing.embed.open"), "code", embed),
    !isRejected(photo) && may("review") && action("reject", t("review.reject"), "hidden", askAndReject),
    others,
    others.length > 0 && button(t("gallery.more"), { ...more, onClick: () => openMenu(second("quiet wide")) }, "down"),
  ];
}

function openMenu(items) {
  const menu = openDialog({ class: "menu", "aria-label": t("gallery.more") }, items);
  menu.addEventListener("click", () => menu.close(), true); // before the item opens its own dialog
}

/** @param {Api.StatusDocument} photo */
function cover(photo, saved) {
  const subject = {
    photo,
    url: wholePictureUrl(photo),
    lines: flaggedLines(photo.detection ?? {}),
    ifUnchanged: (send) => changeSeenPicture(photo, send),
  };
  openCover(subject, (changed) => {
    toast(t(changed.cover ? "cover.saved" : "cover.uncovered", { name: photo.filename }));
    saved(changed);
  });
}

/** The alt text may still be on its way to the API. */
const embed = (photo) => openEmbed({ ...photo, alt_text: draftOf(photo.id, "alt_text") ?? photo.alt_text });

/** @param {Api.StatusDocument} photo */
function askAndReject(photo) {
  const { id, filename, revision, moderation } = photo;
  const title = t("review.rejection.title", { n: 1, name: filename });
  openRejectDialog(title, photo, (body) => reject([{ id, moderation }], body, new Map([[id, revision]])));
}

/** Reprocess the photo; its current preset is preselected. Unchanged stages are skipped. */
function reprocess(photo) {
  const title = t("photo.againTitle", { name: photo.filename });
  openPresetDialog({ title, present: photo.preset, photos: [photo] }, async (preset) => {
    try {
      await post(`/photos/${photo.id}/reprocess`, preset ? { preset } : {});
      toast(t("photo.begunAgain", { name: photo.filename }));
    } catch (error) {
      toast(t("photo.notAgain", { name: photo.filename, reason: error.message }));
    }
  });
}
