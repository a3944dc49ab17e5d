// The editable texts of a photo, saved when a field is left.

import { t } from "../../parts/text.js";
import { el, toast } from "../../parts/ui.js";
import { draftOf, dropDraft, keepDraft, saveDraft } from "../../service/drafts.js";
import { mayEdit } from "../../service/session.js";

const MAX_LENGTH = 1000; // characters: the API's limit
const NAMES = ["alt_text", "headline", "caption", "keywords"];

const tidy = (text) => text.replace(/\s+/g, " ").trim();
/** Keywords are separated by commas, or by semicolons if one contains a comma. */
const joined = (words) => words.join(words.some((word) => word.includes(",")) ? "; " : ", ");
const split = (text) =>
  text
    .split(text.includes(";") ? ";" : ",")
    .map(tidy)
    .filter(Boolean);

const textOf = (photo, name) => (name === "keywords" ? joined(photo.keywords ?? []) : (photo[name] ?? ""));
const parseValue = (text, name) => (name === "keywords" ? split(text) : tidy(text) || null);
const isSame = (a, b, name) => JSON.stringify(parseValue(a, name)) === JSON.stringify(parseValue(b, name));

/** The fields of a photo. `show` updates them, but keeps unsaved input. */
export function textFields(id, saved) {
  const fields = NAMES.map((name) => field(id, name, saved));
  return {
    node: el(
      "section",
      { class: "written" },
      fields.map(({ node }) => node),
    ),
    show: (photo) => fields.forEach((one) => one.show(photo)),
    save: () => fields.forEach((one) => one.save()),
  };
}

function field(id, name, saved) {
  let stored; // the text that the service has
  const state = el("small", { role: "status" });
  const showStatus = (text) => state.replaceChildren(text);
  const input = el("textarea", {
    id: `text-${name}`,
    rows: 1,
    maxlength: MAX_LENGTH,
    dir: "auto",
    "data-name": name,
    placeholder: t(`photo.texts.${name}.help`),
    oninput() {
      showStatus("");
      if (isSame(input.value, stored, name)) dropDraft(id, name);
      else keepDraft(id, name, input.value, parseValue(input.value, name));
      grow();
    },
    onblur: save,
    onkeydown(event) {
      if (event.isComposing) return;
      if (event.key === "Escape") document.getElementById("about").focus({ preventScroll: true });
      if (event.key !== "Enter") return;
      event.preventDefault(); // each text is one paragraph
      save();
    },
  });

  /** Where the style sheet cannot, fit the height to the text. */
  function grow() {
    if (CSS.supports("field-sizing", "content")) return;
    input.style.height = "auto";
    input.style.height = `${input.scrollHeight + 2}px`;
  }

  async function save() {
    const label = t(`photo.texts.${name}.name`);
    try {
      const response = await saveDraft(id, name);
      if (!response) return;
      showStatus(t("photo.saved"));
      saved(response);
    } catch (error) {
      showStatus(t("photo.notSaved", { reason: error.message }));
      if (!input.isConnected) toast(t("photo.textNotSaved", { name: label, reason: error.message }));
    }
  }

  function show(photo) {
    const text = textOf(photo, name);
    const draft = draftOf(id, name);
    const changed = stored !== undefined && text !== stored;
    stored = text;
    if (draft === undefined) {
      if (!isSame(input.value, text, name)) input.value = text;
    } else if (!isSame(draft, text, name)) {
      input.value = draft;
      if (changed) showStatus(t("photo.changedMeanwhile", { text: text || "–" }));
    }
    requestAnimationFrame(grow);
  }

  return { node: el("p", {}, el("label", { for: input.id }, t(`photo.texts.${name}.name`)), state, input), show, save };
}

/** The same texts for users who may only read. */
export const plainTexts = (photo) =>
  !mayEdit() &&
  NAMES.map((name) => textOf(photo, name))
    .filter(Boolean)
    .map((text) => el("p", { dir: "auto" }, text));
