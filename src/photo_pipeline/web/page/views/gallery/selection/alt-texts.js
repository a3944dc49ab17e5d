// Alt texts for many photos: a thumbnail and a field for each, saved when the field is left.

import { useMount } from "../../../parts/hooks.js";
import { savedText } from "../../../parts/messages.js";
import { h, useRef, useState } from "../../../parts/preact.js";
import { rivalChoice, rivalStatus } from "../../../parts/rival-text.js";
import { t } from "../../../parts/text.js";
import { button, openDialog, toast } from "../../../parts/ui.js";
import { apiUrl } from "../../../service/api.js";
import { readChosen } from "../../../service/chosen.js";
import { draftOf, keepDraft, onDraftSaved, saveDraft } from "../../../service/drafts.js";
import { held, rendition } from "../../../service/photos.js";
import { described } from "../tile.js";

const MAX_PHOTOS = 500;
const MAX_LENGTH = 1000; // characters: the API's limit
const NAME = "alt_text";

/** Open the dialog for the alt texts of chosen photos. */
export async function writeAltTexts(chosen) {
  const photos = await readChosen(chosen, { limit: MAX_PHOTOS });
  const dialog = openDialog(
    { class: "texts", "aria-labelledby": "texts-title" },
    h(
      "header",
      {},
      h("h2", { id: "texts-title" }, t("gallery.altTexts", { n: photos.length })),
      button(t("gallery.done"), { kind: "main", onClick: () => dialog.close() }),
    ),
    h("p", {}, t("gallery.altTextHelp")),
    h(
      "ul",
      {},
      photos.map((photo) => h(AltTextRow, { photo })),
    ),
  );
  // Focus the first one without a text, but keep the order of the gallery.
  const first = photos.findIndex((photo) => !photo.alt_text);
  dialog.querySelectorAll("textarea")[Math.max(0, first)].focus();
}

function AltTextRow({ photo }) {
  const [defaultValue] = useState(draftOf(photo.id, NAME) ?? photo.alt_text ?? "");
  const [status, setStatus] = useState(null);
  const field = useRef(null);
  const stored = useRef({ id: photo.id, revision: photo.read, alt_text: photo.alt_text }); // what the field began with
  useMount(() => save); // closing the dialog also leaves the field
  useMount(() => onDraftSaved(photo.id, NAME, showSaved));

  function showSaved(response) {
    stored.current = response;
    setStatus(draftOf(photo.id, NAME) === undefined ? savedText(response) : null);
  }

  async function save() {
    if (draftOf(photo.id, NAME) !== undefined) setStatus(t("photo.saving"));
    try {
      await saveDraft(photo.id, NAME);
    } catch (error) {
      setStatus(t("photo.notSaved", { reason: error.message }));
      if (!field.current) toast(t("gallery.notSavedReason", { name: photo.filename, reason: error.message }));
    }
  }

  function show(text) {
    field.current.value = text;
    stored.current = { ...stored.current, alt_text: text };
    setStatus(null);
  }

  function onInput() {
    keepDraft(stored.current, NAME, field.current.value);
  }

  function onKeyDown(event) {
    if (event.key !== "Enter" || event.isComposing) return;
    event.preventDefault(); // an alt text is one paragraph
    const next = field.current.closest("li").nextElementSibling?.querySelector("textarea");
    (next ?? field.current.closest("dialog").querySelector("header button")).focus();
  }

  const found = !held(photo) && photo.renditions.length > 0 && rendition(photo, 200);
  return h(
    "li",
    {},
    found ? h("img", { src: apiUrl(found.url), alt: "", loading: "lazy" }) : h("i", {}),
    h(
      "div",
      {},
      h("p", {}, h("b", {}, photo.filename), h("small", { role: "status" }, rivalStatus(photo.id, NAME) || status)),
      h("textarea", {
        ref: field,
        defaultValue,
        rows: 2,
        maxlength: MAX_LENGTH,
        dir: "auto",
        "aria-label": t("gallery.altTextOf", { name: photo.filename }),
        placeholder: described({ ...photo, alt_text: null }),
        onInput,
        onChange: save,
        onKeyDown,
      }),
      rivalChoice(photo.id, NAME, field, { save, show }),
    ),
  );
}
