// The texts, credits, keywords and metadata of a photo: as text, or as fields that are saved when they are left.

import { Fold } from "../../parts/fold.js";
import { useMount } from "../../parts/hooks.js";
import { licenceChips, licenceLink } from "../../parts/licence.js";
import { savedText } from "../../parts/messages.js";
import { h, useLayoutEffect, useRef, useState } from "../../parts/preact.js";
import { rivalChoice, rivalStatus } from "../../parts/rival-text.js";
import { format, t, textAt } from "../../parts/text.js";
import { button, toast } from "../../parts/ui.js";
import { draftOf, keepDraft, noticeStored, onDraftSaved, saveDraft } from "../../service/drafts.js";
import { fieldText, isSameText } from "../../service/fields.js";
import { galleryUrl } from "../../service/lists.js";
import { isFixed, mayEdit } from "../../service/session.js";
import { isAskingForKey } from "../sign-in.js";

const MAX_LENGTH = 1000; // characters: the API's limit
const MAX_LENGTHS = { keywords: 5000, metadata: 100_000 };
const FIELDS = [
  ...["alt_text", "title", "headline", "caption", "keywords"],
  ...["creator", "credit", "copyright", "licence", "usage_terms", "taken_at"],
];

/** @typedef {{isEditing: boolean, setEditing(on: boolean): void, editTexts(): void}} Editing */

/**
 * The texts of a photo; *saved* gets the status document after each change.
 * @param {Api.StatusDocument} photo
 * @param {Editing} editing
 */
export function textSection(photo, saved, editing) {
  const { isEditing, setEditing, editTexts } = editing;
  const isUnsaved = FIELDS.some((name) => draftOf(photo.id, name) !== undefined); // its field says why
  const hasFields = mayEdit() && (isEditing || isUnsaved);
  const rows = FIELDS.filter((name) => fieldText(photo, name)).map((name) => textRow(photo, name));
  if (!rows.length && !mayEdit()) return null;
  const toggle = hasFields
    ? button(t("photo.textsDone"), { kind: "plain", onClick: () => setEditing(false) })
    : button(t(rows.length ? "photo.editTexts" : "photo.addTexts"), { kind: "plain", onClick: editTexts });
  const fields = () =>
    h(
      "div",
      { class: "written", onInput: () => setEditing(true) },
      FIELDS.map((name) => h(TextField, { key: `${photo.id} ${name}`, photo, name, saved })),
    );
  return h(
    "section",
    { class: "photo-texts" },
    h("div", { class: "row" }, h("h2", {}, t("photo.textsTitle")), mayEdit() && toggle),
    hasFields ? fields() : rows.length > 0 && h("dl", { class: "credits" }, rows),
  );
}

/** @param {Api.StatusDocument} photo */
function textRow(photo, name) {
  let text = fieldText(photo, name);
  if (name === "creator") text = photo.creator.split("; ").map((one, n) => [n > 0 && "; ", creatorLink(one)]);
  if (name === "licence") text = [licenceLink(text), " · ", sameLicenceLink(text)];
  if (name === "taken_at") text = h("time", { datetime: photo.taken_at }, takenText(photo.taken_at));
  return [h("dt", {}, t(`photo.texts.${name}.name`)), h("dd", {}, h("bdi", {}, text))];
}

const creatorLink = (name) =>
  h("a", { href: galleryUrl([{ kind: "creator", value: name }]), title: t("photo.photosBy", { name }) }, name);

const sameLicenceLink = (value) =>
  h("a", { class: "soft", href: galleryUrl([{ kind: "licence", value }]) }, t("photo.sameLicence"));

/** The local time of the shot, whatever the browser's time zone. A bare midnight stands for a whole day. */
function takenText(takenAt) {
  const timeStyle = takenAt.endsWith("T00:00:00") ? undefined : "short";
  const at = new Date(`${takenAt.slice(0, 19)}Z`);
  return format("DateTimeFormat", { dateStyle: "long", timeStyle, timeZone: "UTC" }).format(at);
}

export const metadataSection = (photo, saved) =>
  h(
    Fold,
    { name: "metadata", class: "collapsible metadata" },
    h("summary", {}, h("h2", {}, t("photo.texts.metadata.name"))),
    h("div", { class: "written" }, h(TextField, { key: photo.id, photo, name: "metadata", saved })),
  );

/** A field that follows the stored text, unless the user has changed it. */
function TextField({ photo, name, saved }) {
  const { id } = photo;
  const label = t(`photo.texts.${name}.name`);
  const isJson = name === "metadata";
  const stored = fieldText(photo, name);
  noticeStored(photo, name);
  const draft = draftOf(id, name);
  const [typed, setTyped] = useState(draft ?? stored);
  const [status, setStatus] = useState(isFixed(name) ? t("photo.fixed") : "");
  const [isInvalid, setInvalid] = useState(null);
  const [pendingSaves, setPendingSaves] = useState(0);
  const input = useRef(null);
  const unchanged = isSameText(typed, stored, name) ? typed : stored; // a trailing space or comma stays
  const value = draft ?? unchanged;
  const ownStatus = pendingSaves > 0 && draft !== undefined ? t("photo.saving") : status;

  useLayoutEffect(() => fitHeight(input.current), [value]);
  useMount(() => leave); // leaving the view also leaves the field
  useMount(() => onDraftSaved(id, name, showSaved));

  function showSaved(response) {
    setStatus(draftOf(id, name) === undefined ? savedText(response) : "");
    saved(response);
  }

  async function save() {
    setPendingSaves((n) => n + 1);
    try {
      await saveDraft(id, name);
    } catch (error) {
      const isRefused = error.code === "invalid_request";
      const reason = (isRefused && textAt(`photo.invalid.${name}`)) || error.message;
      setInvalid(isRefused);
      setStatus(t("photo.notSaved", { reason }));
      if (!input.current) toast(t("photo.textNotSaved", { name: label, reason }));
    }
    setPendingSaves((n) => n - 1);
  }

  /** The sign-in form interrupts the user, whose half-typed text then stays a draft. */
  function leave() {
    if (!isAskingForKey()) save();
  }

  function show(text) {
    setTyped(text);
    setStatus("");
  }

  function change(text) {
    keepDraft(photo, name, text);
    show(text);
    setInvalid(null);
  }

  function choose(text) {
    change(text);
    save();
  }

  function onKeyDown(event) {
    if (event.isComposing) return;
    if (event.key === "Escape") document.getElementById("about").focus({ preventScroll: true });
    if (event.key !== "Enter" || isJson) return;
    event.preventDefault(); // each text is one paragraph
    save();
  }

  return h(
    "p",
    {},
    h("label", { for: `text-${name}`, class: isJson ? "unseen" : null }, label),
    h("small", { role: "status", id: `state-${name}` }, rivalStatus(id, name) || ownStatus),
    h("textarea", {
      ref: input,
      id: `text-${name}`,
      value,
      rows: 1,
      maxlength: MAX_LENGTHS[name] ?? MAX_LENGTH,
      dir: isJson ? "ltr" : "auto",
      spellcheck: !isJson,
      readOnly: isFixed(name),
      "aria-describedby": `state-${name}`,
      "aria-invalid": isInvalid,
      placeholder: isFixed(name) ? undefined : t(`photo.texts.${name}.help`),
      onInput: () => change(input.current.value),
      onFocus: () => fitHeight(input.current), // a folded field had no height to measure
      onBlur: leave,
      onKeyDown,
    }),
    name === "licence" && !isFixed(name) && licenceChips(choose),
    rivalChoice(id, name, input, { save, show }),
  );
}

/** Where the style sheet cannot, fit the height of a field to its text. */
function fitHeight(input) {
  if (CSS.supports("field-sizing", "content") || !input.scrollHeight) return;
  input.style.height = "auto";
  input.style.height = `${input.scrollHeight + 2}px`;
}
