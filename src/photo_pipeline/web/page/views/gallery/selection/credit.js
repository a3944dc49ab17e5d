// Add keywords to the selected photos, and set their creator, credit, copyright and licence.

import { licenceChips } from "../../../parts/licence.js";
import { isHeldByEdit } from "../../../parts/messages.js";
import { h } from "../../../parts/preact.js";
import { sendEach } from "../../../parts/send-each.js";
import { t } from "../../../parts/text.js";
import { button, openDialog, toast } from "../../../parts/ui.js";
import { submitDialog } from "../../../parts/unsaved-work.js";
import { ApiError, fetchJson } from "../../../service/api.js";
import { readChosen } from "../../../service/chosen.js";
import { addKeywords, fieldValue } from "../../../service/fields.js";
import { inProgress, merge, refresh } from "../../../service/photos.js";
import { isFixed } from "../../../service/session.js";

const MAX_PHOTOS = 1000; // the browser sends requests for each photo
const MAX_LENGTH = 1000; // characters: the API's limit
const MAX_ATTEMPTS = 5;
const NAMES = ["keywords", "creator", "credit", "copyright", "licence"];

/** Ask for the values, and save them in *n* chosen photos (null if unknown). *failed* gets the reasons by photo. */
export async function creditChosen(chosen, n, failed = (_reasons) => {}) {
  const photos = n > MAX_PHOTOS ? null : await readChosen(chosen, { limit: MAX_PHOTOS + 1 });
  if (!photos || photos.length > MAX_PHOTOS) return toast(t("gallery.credit.limit", { limit: MAX_PHOTOS }));
  if (!photos.length || document.querySelector("dialog[open]")) return; // a second click came before the response
  function onSubmit(event) {
    event.preventDefault();
    const inputs = [...event.currentTarget.querySelectorAll("input")];
    const values = inputs
      .map(({ name, value }) => [name, fieldValue(value, name)])
      .filter(([, value]) => value?.length);
    if (!values.length) return inputs[0].focus();
    submitDialog(dialog, () => saveAll(photos, Object.fromEntries(values), failed));
  }
  function chooseLicence(url) {
    dialog.querySelector("form").elements.licence.value = url;
  }
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "credit-title", "aria-describedby": "credit-help" },
    h("h2", { id: "credit-title" }, t("gallery.credit.title", { n: photos.length })),
    h("p", { id: "credit-help" }, t("gallery.credit.help")),
    h(
      "form",
      { onSubmit },
      NAMES.filter((name) => !isFixed(name)).map(field),
      !isFixed("licence") && licenceChips(chooseLicence),
      h(
        "p",
        { class: "row" },
        button(t("editor.cancel"), { onClick: () => dialog.close() }),
        button(t("editor.save"), { kind: "main", type: "submit" }),
      ),
    ),
  );
}

const field = (name) =>
  h(
    "label",
    { class: "stacked" },
    name === "keywords" ? t("gallery.credit.keywords") : t(`photo.texts.${name}.name`),
    h("input", {
      type: "text",
      name,
      maxlength: MAX_LENGTH,
      dir: "auto",
      ...(name === "licence" && { pattern: " *https?://.+" }),
      placeholder: t(`photo.texts.${name}.help`),
    }),
  );

/** Resolve to the errors. */
async function saveAll(photos, values, failed) {
  const { done, errors, skipped } = await sendEach(photos, t("gallery.credit.progress"), ({ id }) => save(id, values));
  const reasons = new Map([...errors].map(([photo, error]) => [photo, error.message]));
  const held = done.filter(isHeldByEdit).length;
  const sentences = [
    done.length > 0 && t("gallery.credit.done", { n: done.length }),
    held > 0 && t("gallery.credit.held", { n: held }),
    errors.size > 0 && t("gallery.credit.failed", { n: errors.size, reason: [...reasons.values()][0] }),
    skipped.length > 0 && t("gallery.credit.skipped", { n: skipped.length }),
  ];
  toast(sentences.filter(Boolean).join(" "));
  for (const photo of skipped) reasons.set(photo, t("gallery.credit.stopped"));
  if (reasons.size) failed(reasons);
  return errors.values();
}

async function patch(id, body, revision) {
  const document = await fetchJson(`/photos/${id}`, { method: "PATCH", body, revision });
  merge(document);
  return document;
}

/** The API replaces all keywords, so read them first. If-Match protects those that somebody adds in between. */
async function save(id, values, attempt = 1) {
  if (!values.keywords) return patch(id, values);
  const photo = await refresh(id);
  // The first stage reads the keywords of the file, and an earlier edit would override them.
  if (inProgress(photo) && photo.stages[0].status !== "done") throw new ApiError(409, { code: "not_finished" });
  // Only the results of detection show whether the preset blurs faces or plates.
  const awaitsDetection = photo.stages.some(({ name, status }) => name === "detect" && status !== "done");
  if (awaitsDetection && photo.keywords?.length) throw new ApiError(409, { code: "not_finished" });
  if (await mayNameBlurredPeople(photo)) throw new Error(t("gallery.credit.blurred"));
  try {
    return await patch(id, { ...values, keywords: addKeywords(photo.keywords ?? [], values.keywords) }, photo.revision);
  } catch (error) {
    if (error.status !== 412 || attempt === MAX_ATTEMPTS) throw error;
    return save(id, values, attempt + 1);
  }
}

/** An edit shows all keywords to visitors, including those of the file, which this dialog does not list. */
async function mayNameBlurredPeople({ id, keywords, detection }) {
  if (!keywords?.length || !Object.keys(detection?.blurred ?? {}).length) return false;
  const { items } = await fetchJson(`/photos?view=visitor&id=${id}`);
  return !items[0]?.keywords.length;
}
