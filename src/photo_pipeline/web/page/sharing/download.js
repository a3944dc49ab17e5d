// Download many photos: the originals, or a picture of each.

import { remember, remembered } from "../parts/storage.js";
import { t } from "../parts/text.js";
import { el, openDialog, toast } from "../parts/ui.js";
import { downloadPhotos } from "../service/downloads.js";
import { pictureName, pictureNames } from "./pictures.js";

const STORED = "download"; // the latest choice
const ORIGINAL = "original";

/** Ask for a rendition, and download the chosen photos as a ZIP. *known* are the loaded ones, *n* counts all. */
export function openDownload(chosen, known, n) {
  const names = pictureNames(known);
  const picture = el(
    "select",
    { id: "download-picture" },
    el("option", { value: ORIGINAL }, t("sharing.originals")),
    names.map((name) => el("option", { value: name }, pictureName(name))),
  );
  const latest = remembered(STORED, {}).picture;
  picture.value = names.includes(latest) ? latest : ORIGINAL;
  const submit = async (event) => {
    event.preventDefault();
    remember(STORED, { picture: picture.value });
    dialog.close();
    try {
      await downloadPhotos(chosen, picture.value);
    } catch (error) {
      toast(t("sharing.notDownloaded", { reason: error.message }));
    }
  };
  const dialog = openDialog(
    { class: "links", "aria-labelledby": "download-title" },
    el(
      "form",
      { onsubmit: submit },
      el("h2", { id: "download-title" }, n === null ? t("sharing.downloadAll") : t("sharing.download", { n })),
      el("p", {}, el("label", { for: "download-picture" }, t("sharing.picture")), picture),
      el(
        "p",
        { class: "row" },
        el("button", { class: "main", autofocus: true }, t("sharing.save"), el("kbd", { "aria-hidden": "true" }, "↵")),
      ),
    ),
  );
}
