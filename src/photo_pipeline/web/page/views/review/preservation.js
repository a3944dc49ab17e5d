// Preserve the original of a photo as evidence until a date.

import { h, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, dayAndTime, linkButton, openDialog, toast } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { hasIgnored, postVerdict } from "./verdicts.js";

const LAST_DAY = "9998-12-31"; // without a maximum, browsers accept years with six digits
const MINUTE_MS = 60_000;

export const preservedText = (until) => t("review.preserve.until", { time: dayAndTime(until) });

/** A link to the original that works for moderators even if the photo is rejected, or preserved and deleted. */
export const originalLink = ({ id, filename }) =>
  linkButton(t("review.original"), apiUrl(`/review/${id}/original`), { download: filename }, "save");

/** The local day of a time, as the value of a date field. */
function localDay(time) {
  const at = new Date(time);
  return new Date(at.getTime() - at.getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 10);
}

/** The field for the last day of a preservation, which now lasts *until* then if it has begun. */
export function preservationField(until, required = false) {
  const defaultValue = until ? localDay(until) : "";
  return h(
    "label",
    { class: "detail-field" },
    t("review.preserve.field"),
    h("input", { type: "date", name: "lastDay", defaultValue, required, min: localDay(now()), max: LAST_DAY }),
  );
}

/** The end of the day in that field of *form*; undefined if the moderator has chosen no new day. */
export function chosenPreservation(form) {
  const { value, defaultValue } = form.elements.lastDay;
  if (!value || value === defaultValue) return undefined;
  return new Date(`${value}T23:59:59`).toISOString();
}

/**
 * Ask until when to preserve *photo*, and send that.
 * @param {{id: string, filename: string, revision: number, preserve_until?: string}} photo
 * @param {(document: Api.StatusDocument) => void} saved
 */
export function openPreserveDialog(photo, saved) {
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "preserve-title", "aria-describedby": "preserve-help" },
    h("h2", { id: "preserve-title" }, t("review.preserve.title", { name: photo.filename })),
    h("p", { id: "preserve-help" }, t("review.preserve.help")),
    h(PreserveForm, { photo, saved, close: () => dialog.close() }),
  );
}

function PreserveForm({ photo, saved, close }) {
  const { id, filename: name, preserve_until: until } = photo;
  const [problem, setProblem] = useState(null);

  async function send(time) {
    try {
      const document = await postVerdict(id, { preserve_until: time }, photo.revision);
      close();
      if (hasIgnored(document, "preserve_until")) toast(t("review.outcome.notPreserved", { n: 1 }));
      else toast(time ? preservedText(document.preserve_until) : t("review.preserve.ended", { name }));
      saved(document);
    } catch (error) {
      setProblem(t("review.preserve.failed", { reason: error.message }));
    }
  }

  function onSubmit(event) {
    event.preventDefault();
    send(chosenPreservation(event.currentTarget) ?? until);
  }

  return h(
    "form",
    { onSubmit },
    preservationField(until, true),
    until && h("p", {}, t("review.preserve.endHelp")),
    h("p", { role: "alert" }, problem),
    h(
      "p",
      { class: "row" },
      until && button(t("review.preserve.end"), { kind: "risky", onClick: () => send(null) }),
      button(t("gallery.keep"), { onClick: close }),
      button(t("review.preserve.open"), { type: "submit", kind: "main" }),
    ),
  );
}
