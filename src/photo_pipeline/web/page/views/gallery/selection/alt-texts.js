// Alt texts for many photos: a thumbnail and a field for each, saved when the field is left.

import { t } from "../../../parts/text.js";
import { button, el, openDialog, toast } from "../../../parts/ui.js";
import { apiUrl } from "../../../service/api.js";
import { readChosen } from "../../../service/chosen.js";
import { draftOf, keepDraft, saveDraft } from "../../../service/drafts.js";
import { held, rendition } from "../../../service/photos.js";
import { described } from "../tile.js";

const MAX_PHOTOS = 500;
const MAX_LENGTH = 1000; // characters: the API's limit
const NAME = "alt_text";

/** Open the dialog for the alt texts of chosen photos. */
export async function writeAltTexts(chosen) {
  const photos = await readChosen(chosen, { limit: MAX_PHOTOS });
  const rows = photos.map(row);
  const dialog = openDialog(
    { class: "texts", "aria-labelledby": "texts-title", onclose: () => rows.forEach(({ save }) => save()) },
    el(
      "header",
      {},
      el("h2", { id: "texts-title" }, t("gallery.altTexts", { n: photos.length })),
      button(t("gallery.done"), { kind: "main", onclick: () => dialog.close() }),
    ),
    el("p", {}, t("gallery.altTextHelp")),
    el(
      "ul",
      {},
      rows.map(({ node }) => node),
    ),
  );
  // Focus the first one without a text, but keep the order of the gallery.
  const first = photos.findIndex((photo) => !photo.alt_text);
  rows[Math.max(0, first)].node.querySelector("textarea").focus();
}

function row(photo) {
  const state = el("small", { role: "status" });
  const field = el(
    "textarea",
    {
      rows: 2,
      maxlength: MAX_LENGTH,
      dir: "auto",
      "aria-label": t("gallery.altTextOf", { name: photo.filename }),
      placeholder: described({ ...photo, alt_text: null }),
      oninput: () => keepDraft(photo.id, NAME, field.value, field.value.trim() || null),
      onchange: save,
      onkeydown(event) {
        if (event.key !== "Enter" || event.isComposing) return;
        event.preventDefault(); // an alt text is one paragraph
        const next = field.closest("li").nextElementSibling?.querySelector("textarea");
        (next ?? field.closest("dialog").querySelector("header button")).focus();
      },
    },
    draftOf(photo.id, NAME) ?? photo.alt_text ?? "",
  );

  async function save() {
    try {
      if (await saveDraft(photo.id, NAME)) state.replaceChildren(t("photo.saved"));
    } catch (error) {
      state.replaceChildren(t("photo.notSaved", { reason: error.message }));
      if (!field.isConnected) toast(t("gallery.notSavedReason", { name: photo.filename, reason: error.message }));
    }
  }

  const found = !held(photo) && photo.renditions.length > 0 && rendition(photo, 200);
  const image = found ? el("img", { src: apiUrl(found.url), alt: "", loading: "lazy" }) : el("i");
  return { node: el("li", {}, image, el("div", {}, el("p", {}, el("b", {}, photo.filename), state), field)), save };
}
