// The actions for the finished photos of a batch: copy links, share, download.

import { useRedraw } from "../../parts/hooks.js";
import { h, useMemo } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, copy, toast } from "../../parts/ui.js";
import { downloadPhotos } from "../../service/downloads.js";
import { FORMS } from "../../sharing/forms.js";
import { linkNotes, linkWarnings, pictureOf, pictureOptions, usualPicture } from "../../sharing/pictures.js";
import { byName, title } from "../../uploads/messages.js";

let picked = {}; // the name of a rendition, and the id of the upload for which it was chosen

/** The ready photos of an upload in the order of their names, each with its picture. */
function pairsOf(batch) {
  const { ready } = batch.state;
  const name = picked.batch === batch.id ? picked.name : usualPicture(ready, picked.name);
  const pairs = byName(ready).map((photo) => [photo, pictureOf(photo, name)]);
  return { name, pairs: pairs.filter(([, picture]) => picture) };
}

export function Publish({ batch, ready }) {
  const redraw = useRedraw();
  const revisions = ready.reduce((sum, { read = 0 }) => sum + read, 0); // hiding a photo changes its URLs
  const { name, pairs } = useMemo(() => pairsOf(batch), [ready, picked, revisions]);
  const options = useMemo(() => pictureOptions(ready), [ready]);
  const warnings = useMemo(() => linkWarnings(pairs), [pairs]);
  const n = pairs.length;
  const links = () => FORMS.addresses(pairsOf(batch).pairs);
  const choose = ({ target }) => {
    picked = { name: target.value, batch: batch.id };
    redraw();
  };
  const copyLinks = () => {
    const { pairs: chosen } = pairsOf(batch);
    copy(FORMS.addresses(chosen), t("sharing.links", { n: chosen.length }), linkNotes(chosen));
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
    h(
      "header",
      {},
      h("h2", {}, t("sharing.title", { n })),
      h("select", { "aria-label": t("sharing.picture"), value: name, onChange: choose }, options),
    ),
    h(
      "p",
      { class: "row" },
      button(t("sharing.copy", { n }), {
        kind: "main big",
        onClick: copyLinks,
      }),
      navigator.share && button(t("uploads.share"), { kind: "big", onClick: share }),
      button(t("sharing.save"), { kind: "big", onClick: save }),
    ),
    warnings.map((text) => h("p", { class: "soft" }, text)),
  ];
}
