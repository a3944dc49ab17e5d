// The dialog that copies an `<img>` element for one photo: uncropped or in a public aspect ratio, and in which width.

import { h, useState } from "../parts/preact.js";
import { remember, remembered } from "../parts/storage.js";
import { t } from "../parts/text.js";
import { button, copy, listed, openDialog } from "../parts/ui.js";
import { apiUrl } from "../service/api.js";
import { aspectRatios } from "../service/presets.js";
import { isSigned } from "../service/visibility.js";
import { imageTag, onDemandSizes, renditionSizes } from "./forms.js";
import { hasWatermark, linkNotes, pictureOf, usualPicture } from "./pictures.js";

const STORED = "embed"; // the latest choice
const USUAL_WIDTH = 960; // pixels

const atLeast = (sizes, width) => sizes.find((one) => one.width >= width) ?? sizes.at(-1);

/** The on-demand sizes of a photo. Without any, the renditions that the dialog for links would choose. */
function sizesOf(photo, ratio) {
  if (photo.srcset_auto) return onDemandSizes(photo, ratio);
  const picture = pictureOf(photo, usualPicture([photo]));
  return isSigned(picture.url) ? [picture] : renditionSizes(photo, picture);
}

/** The reason why a photo has no public crops, or null. A browser cannot sign their URLs. */
function whyNoCrops({ srcset_auto: srcset = null }) {
  if (!srcset) return t("sharing.embed.noCrops");
  return isSigned(srcset) ? t("sharing.embed.signed") : null;
}

/** What the element shows. A browser loads the one of the *sizes* that suits its screen, and not always *picture*. */
export function embedNotes(photo, picture, sizes) {
  const widths = sizes.filter(hasWatermark).map(({ width }) => String(width));
  const isMixed = widths.length > 0 && widths.length < sizes.length;
  const mixed = isMixed ? [t("sharing.embed.mixed", { widths: listed(widths) })] : [];
  return [...linkNotes([[photo, picture]]), ...mixed];
}

/** @param {Api.StatusDocument} photo It is not held, and has renditions. */
export function openEmbed(photo) {
  const close = () => dialog.close();
  const dialog = openDialog({ class: "links embed", "aria-labelledby": "embed-title" }, h(EmbedForm, { photo, close }));
}

function EmbedForm({ photo, close }) {
  const [choice, setChoice] = useState(() => ({ ratio: "", width: USUAL_WIDTH, ...remembered(STORED, {}) }));
  const ratios = whyNoCrops(photo) ? [""] : ["", ...aspectRatios()];
  const ratio = ratios.includes(choice.ratio) ? choice.ratio : "";
  const sizes = sizesOf(photo, ratio);
  const picture = atLeast(sizes, choice.width);
  const previewUrl = apiUrl(picture.url);
  const code = imageTag(photo, picture, sizes);
  const notes = embedNotes(photo, picture, sizes);
  const warnings = [...notes, !photo.alt_text && t("sharing.embed.noAltText"), whyNoCrops(photo)];

  function choose(change) {
    const next = { ...choice, ratio, ...change };
    remember(STORED, next);
    setChoice(next);
  }

  function onSubmit(event) {
    event.preventDefault();
    close();
    copy(code, t("sharing.embed.code"), notes);
  }

  const ratioOptions = ratios.map((one) =>
    h(
      "label",
      {},
      h("input", { type: "radio", name: "ratio", checked: one === ratio, onChange: () => choose({ ratio: one }) }),
      h("span", {}, one || t("sharing.embed.uncropped")),
    ),
  );
  const chooseWidth = ({ currentTarget }) => choose({ width: Number(currentTarget.value) });
  const widthSelect = h(
    "select",
    { id: "embed-width", value: String(picture.width), onChange: chooseWidth },
    sizes.map(({ width, height }) => h("option", { value: width }, `${width} × ${height}`)),
  );
  return h(
    "form",
    { onSubmit },
    h("h2", { id: "embed-title" }, t("sharing.embed.open")),
    h("div", { class: "preview" }, h("img", { key: previewUrl, src: previewUrl, alt: "" })),
    ratios.length > 1 &&
      h("fieldset", {}, h("legend", {}, t("sharing.embed.ratio")), h("span", { class: "segments" }, ratioOptions)),
    h("p", {}, h("label", { for: "embed-width" }, t("sharing.embed.width")), widthSelect),
    h("pre", { tabindex: 0, role: "region", dir: "ltr", "aria-label": t("sharing.embed.code") }, code),
    h(
      "div",
      { class: "notes" },
      warnings.map((text) => text && h("p", {}, text)),
    ),
    h(
      "p",
      { class: "row" },
      button(t("editor.cancel"), { onClick: close }),
      button(t("sharing.embed.copy"), { kind: "main", type: "submit", autofocus: true }, "copy"),
    ),
  );
}
