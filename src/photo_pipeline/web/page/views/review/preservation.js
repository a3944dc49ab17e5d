// Preserve the original of a photo as evidence until a date.

import { t } from "../../parts/text.js";
import { button, dayAndTime, el, linkButton, openDialog, toast } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { now } from "../../service/clock.js";
import { postVerdict } from "./verdicts.js";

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
export function preservationField(until) {
  const before = until ? localDay(until) : "";
  const input = el("input", { type: "date", value: before, min: localDay(now()), max: LAST_DAY });
  return {
    input,
    node: el("label", { class: "detail-field" }, t("review.preserve.field"), input),
    /** The end of the chosen day; undefined if the moderator has chosen no new day. */
    chosen() {
      if (!input.value || input.value === before) return undefined;
      return new Date(`${input.value}T23:59:59`).toISOString();
    },
  };
}

/**
 * Ask until when to preserve *photo*, and send that.
 * @param {{id: string, filename: string, preserve_until?: string}} photo
 * @param {(document: Api.StatusDocument) => void} saved
 */
export function openPreserveDialog({ id, filename: name, preserve_until: until }, saved) {
  const field = preservationField(until);
  field.input.required = true;
  const problem = el("p", { role: "alert" });

  async function send(time) {
    try {
      const document = await postVerdict(id, { preserve_until: time });
      dialog.close();
      toast(time ? preservedText(document.preserve_until) : t("review.preserve.ended", { name }));
      saved(document);
    } catch (error) {
      problem.textContent = t("review.preserve.failed", { reason: error.message });
    }
  }

  function onsubmit(event) {
    event.preventDefault();
    send(field.chosen() ?? until);
  }

  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "preserve-title", "aria-describedby": "preserve-help" },
    el("h2", { id: "preserve-title" }, t("review.preserve.title", { name })),
    el("p", { id: "preserve-help" }, t("review.preserve.help")),
    el(
      "form",
      { onsubmit },
      field.node,
      until && el("p", {}, t("review.preserve.endHelp")),
      problem,
      el(
        "p",
        { class: "row" },
        until && button(t("review.preserve.end"), { kind: "risky", onclick: () => send(null) }),
        button(t("gallery.keep"), { onclick: () => dialog.close() }),
        button(t("review.preserve.open"), { type: "submit", kind: "main" }),
      ),
    ),
  );
}
