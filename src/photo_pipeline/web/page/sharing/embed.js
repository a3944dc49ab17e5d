// The dialog that copies an `<img>` element for one photo: uncropped or in a public aspect ratio, and in which width.

import { remember, remembered } from "../parts/storage.js";
import { t } from "../parts/text.js";
import { button, copy, el, openDialog, present } from "../parts/ui.js";
import { apiUrl } from "../service/api.js";
import { aspectRatios } from "../service/presets.js";
import { imageTag, isSigned, onDemandSizes, renditionSizes } from "./forms.js";
import { linkWarnings, pictureOf, usualPicture } from "./pictures.js";

const STORED = "embed"; // the latest choice
const USUAL_WIDTH = 960; // pixels
const PREVIEW_WIDTH = 480;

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

/** @param {Api.StatusDocument} photo It is not held, and has renditions. */
export function openEmbed(photo) {
  const ratios = whyNoCrops(photo) ? [""] : ["", ...aspectRatios()];
  const choice = { ratio: "", width: USUAL_WIDTH, ...remembered(STORED, {}) };
  if (!ratios.includes(choice.ratio)) choice.ratio = "";
  const options = ratios.map((ratio) =>
    el(
      "label",
      {},
      el("input", { type: "radio", name: "ratio", checked: ratio === choice.ratio, onchange: () => choose({ ratio }) }),
      el("span", {}, ratio || t("sharing.embed.uncropped")),
    ),
  );
  const width = el("select", { id: "embed-width", onchange: () => choose({ width: Number(width.value) }) });
  const preview = el("div", { class: "preview" });
  const code = el("pre", { tabindex: "0", role: "region", dir: "ltr", "aria-label": t("sharing.embed.code") });
  const notes = el("div", { class: "notes" });
  const dialog = openDialog(
    { class: "links embed", "aria-labelledby": "embed-title" },
    el(
      "form",
      { onsubmit: submit },
      el("h2", { id: "embed-title" }, t("sharing.embed.open")),
      preview,
      ratios.length > 1 &&
        el("fieldset", {}, el("legend", {}, t("sharing.embed.ratio")), el("span", { class: "segments" }, options)),
      el("p", {}, el("label", { for: width.id }, t("sharing.embed.width")), width),
      code,
      notes,
      el(
        "p",
        { class: "row" },
        button(t("editor.cancel"), { onclick: () => dialog.close() }),
        button(t("sharing.embed.copy"), { kind: "main", type: "submit", autofocus: true }, "copy"),
      ),
    ),
  );

  function choose(change) {
    remember(STORED, Object.assign(choice, change));
    draw();
  }

  function submit(event) {
    event.preventDefault();
    dialog.close();
    copy(code.textContent, t("sharing.embed.code"));
  }

  function draw() {
    const sizes = sizesOf(photo, choice.ratio);
    const picture = atLeast(sizes, choice.width);
    const option = (one) =>
      el("option", { value: one.width, selected: one === picture }, `${one.width} × ${one.height}`);
    width.replaceChildren(...sizes.map(option));
    preview.replaceChildren(el("img", { src: apiUrl(atLeast(sizes, PREVIEW_WIDTH).url), alt: "" }));
    code.textContent = imageTag(photo, picture, sizes);
    const warnings = [
      !photo.alt_text && t("sharing.embed.noAltText"),
      whyNoCrops(photo),
      linkWarnings([[photo, picture]]),
    ];
    notes.replaceChildren(...present(warnings).map((text) => el("p", {}, text)));
  }

  draw();
}
