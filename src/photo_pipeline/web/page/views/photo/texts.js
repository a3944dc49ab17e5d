// The editable texts, credits, keywords and metadata of a photo, saved when a field is left.

import { t, textAt } from "../../parts/text.js";
import { el, toast, update } from "../../parts/ui.js";
import { draftOf, dropDraft, keepDraft, saveDraft } from "../../service/drafts.js";
import { fieldChange, fieldText, fieldValue } from "../../service/fields.js";
import { isFixed, mayEdit } from "../../service/session.js";
import { filterLink } from "./credits.js";

const MAX_LENGTH = 1000; // characters: the API's limit
const MAX_LENGTHS = { keywords: 5000, metadata: 100_000 };
const SECTIONS = {
  texts: ["alt_text", "title", "headline", "caption"],
  credits: ["creator", "copyright", "taken_at"],
  tags: ["keywords"],
};

const isSame = (a, b, name) => JSON.stringify(fieldValue(a, name)) === JSON.stringify(fieldValue(b, name));

/** The fields of a photo: `sections` of texts, and the folded `metadata`. `show` updates them, but keeps unsaved input. */
export function textFields(id, saved) {
  const fields = [];
  const add = (name) => {
    fields.push(field(id, name, saved));
    return fields.at(-1).node;
  };
  const section = ([title, names]) =>
    el(
      "section",
      { class: "written" },
      el("h2", {}, t(`photo.sections.${title}`)),
      names.map(add),
      title === "credits" && el("p", { class: "soft" }, t("photo.embeddedCredits")),
    );
  return {
    sections: Object.entries(SECTIONS).map(section),
    metadata: el(
      "details",
      { class: "collapsible metadata", "data-fold": "metadata" },
      el("summary", {}, el("h2", {}, t("photo.texts.metadata.name"))),
      el("div", { class: "written" }, add("metadata")),
    ),
    show: (photo) => fields.forEach((one) => one.show(photo)),
    save: () => fields.forEach((one) => one.save()),
  };
}

function field(id, name, saved) {
  let stored; // the text that the service has
  let base; // the stored text that the user has begun to change
  const label = t(`photo.texts.${name}.name`);
  const isJson = name === "metadata";
  const links = el("span", {});
  const state = el("small", { role: "status", id: `state-${name}` }, isFixed(name) && t("photo.fixed"));
  const showStatus = (text) => state.replaceChildren(text);
  const input = el("textarea", {
    id: `text-${name}`,
    rows: 1,
    maxlength: MAX_LENGTHS[name] ?? MAX_LENGTH,
    dir: isJson ? "ltr" : "auto",
    spellcheck: isJson ? "false" : null,
    readonly: isFixed(name),
    "aria-describedby": state.id,
    "data-name": name,
    placeholder: !isFixed(name) && t(`photo.texts.${name}.help`),
    oninput() {
      showStatus("");
      input.ariaInvalid = null;
      if (isSame(input.value, stored, name)) {
        dropDraft(id, name);
        base = stored;
      } else keepDraft(id, name, input.value, fieldChange(base, input.value, name));
      grow();
    },
    onfocus: grow, // a folded field had no height to measure
    onblur: save,
    onkeydown(event) {
      if (event.isComposing) return;
      if (event.key === "Escape") document.getElementById("about").focus({ preventScroll: true });
      if (event.key !== "Enter" || isJson) return;
      event.preventDefault(); // each text is one paragraph
      save();
    },
  });

  /** Where the style sheet cannot, fit the height to the text. */
  function grow() {
    if (CSS.supports("field-sizing", "content") || !input.scrollHeight) return;
    input.style.height = "auto";
    input.style.height = `${input.scrollHeight + 2}px`;
  }

  async function save() {
    try {
      const response = await saveDraft(id, name);
      if (!response) return;
      showStatus(t("photo.saved"));
      saved(response);
    } catch (error) {
      const isInvalid = error.code === "invalid_request";
      const reason = (isInvalid && textAt(`photo.invalid.${name}`)) || error.message;
      input.ariaInvalid = String(isInvalid);
      showStatus(t("photo.notSaved", { reason }));
      if (!input.isConnected) toast(t("photo.textNotSaved", { name: label, reason }));
    }
  }

  function show(photo) {
    const text = fieldText(photo, name);
    const draft = draftOf(id, name);
    const changed = stored !== undefined && text !== stored;
    stored = text;
    base = draft === undefined ? text : (base ?? text);
    if (draft === undefined) {
      if (!isSame(input.value, text, name)) input.value = text;
    } else if (!isSame(draft, text, name)) {
      input.value = draft;
      if (changed) showStatus(t("photo.changedMeanwhile", { text: text || "–" }));
    }
    if (name === "creator") update(links, photo.creator?.split("; ").map(creatorLink));
    requestAnimationFrame(grow);
  }

  const title = el("label", { for: input.id, class: isJson && "unseen" }, label);
  return { node: el("p", {}, title, links, state, input), show, save };
}

const creatorLink = (name) => filterLink("creator", name, t("photo.photosBy", { name }));

/** The same texts for users who may only read. */
export const plainTexts = (photo) =>
  !mayEdit() &&
  ["alt_text", "headline", "caption", "keywords"]
    .map((name) => fieldText(photo, name))
    .filter(Boolean)
    .map((text) => el("p", { dir: "auto" }, text));
