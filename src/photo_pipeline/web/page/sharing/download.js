// Download many photos: the originals, or a picture of each.

import { h } from "../parts/preact.js";
import { remember, remembered } from "../parts/storage.js";
import { t } from "../parts/text.js";
import { keyHint, openDialog, toast } from "../parts/ui.js";
import { downloadPhotos } from "../service/downloads.js";
import { pictureName, pictureNames } from "./pictures.js";

const STORED = "download"; // the latest choice
const ORIGINAL = "original";

/** Ask for a rendition, and download the chosen photos as a ZIP. *known* are the loaded ones, *n* counts all. */
export function openDownload(chosen, known, n) {
  const names = pictureNames(known);
  const latest = remembered(STORED, {}).picture;
  const picture = h(
    "select",
    { id: "download-picture", name: "picture", value: names.includes(latest) ? latest : ORIGINAL },
    h("option", { value: ORIGINAL }, t("sharing.originals")),
    names.map((name) => h("option", { value: name }, pictureName(name))),
  );
  const submit = async (event) => {
    event.preventDefault();
    const { value } = event.currentTarget.elements.picture;
    remember(STORED, { picture: value });
    dialog.close();
    try {
      await downloadPhotos(chosen, value);
    } catch (error) {
      toast(t("sharing.notDownloaded", { reason: error.message }));
    }
  };
  const dialog = openDialog(
    { class: "links", "aria-labelledby": "download-title" },
    h(
      "form",
      { onSubmit: submit },
      h("h2", { id: "download-title" }, n === null ? t("sharing.downloadAll") : t("sharing.download", { n })),
      h("p", {}, h("label", { for: "download-picture" }, t("sharing.picture")), picture),
      h("p", { class: "row" }, h("button", { class: "main", autofocus: true }, t("sharing.save"), keyHint("↵"))),
    ),
  );
}
