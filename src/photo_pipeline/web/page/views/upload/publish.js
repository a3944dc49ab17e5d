// The actions for the finished photos of a batch: copy links, share, download.

import { t } from "../../parts/text.js";
import { button, copy, el, toast } from "../../parts/ui.js";
import { downloadPhotos } from "../../service/downloads.js";
import { FORMS } from "../../sharing/forms.js";
import { linkWarnings, pictureOf, pictureOptions, usualPicture } from "../../sharing/pictures.js";
import { byName, title } from "../../uploads/messages.js";

let picked = {}; // the name of a rendition, and the id of the upload for which it was chosen

/** The ready photos of an upload in the order of their names, each with its picture. */
function pairsOf(batch) {
  const { ready } = batch.state;
  const name = picked.batch === batch.id ? picked.name : usualPicture(ready, picked.name);
  const pairs = byName(ready).map((photo) => [photo, pictureOf(photo, name)]);
  return { name, pairs: pairs.filter(([, picture]) => picture) };
}

export function publishNode(batch, redraw) {
  const { name, pairs } = pairsOf(batch);
  const n = pairs.length;
  const links = () => FORMS.addresses(pairsOf(batch).pairs);
  const choose = ({ target }) => {
    picked = { name: target.value, batch: batch.id };
    redraw();
  };
  const share = async () => {
    try {
      await navigator.share({ title: title(n, batch.at), text: links() });
    } catch (error) {
      if (error.name !== "AbortError") toast(t("uploads.notShared", { reason: error.message }));
    }
  };
  const save = async () => {
    const { pairs: chosen, name: picture } = pairsOf(batch);
    try {
      await downloadPhotos(
        chosen.map(([photo]) => photo),
        picture,
      );
    } catch (error) {
      toast(t("sharing.notDownloaded", { reason: error.message }));
    }
  };
  return [
    el(
      "header",
      {},
      el("h2", {}, t("uploads.publish", { n })),
      el(
        "select",
        { "aria-label": t("uploads.picture"), "data-press": "picture", onchange: choose },
        pictureOptions(batch.state.ready, name),
      ),
    ),
    el(
      "p",
      { class: "row" },
      button(t("sharing.copy", { n }), {
        kind: "main big",
        "data-press": "copy",
        onclick: () => copy(links(), t("sharing.links", { n: pairsOf(batch).pairs.length })),
      }),
      navigator.share && button(t("uploads.share"), { kind: "big", "data-press": "share", onclick: share }),
      button(t("sharing.save"), { kind: "big", "data-press": "save", onclick: save }),
    ),
    ...linkWarnings(pairs).map((text) => el("p", { class: "soft" }, text)),
  ];
}
