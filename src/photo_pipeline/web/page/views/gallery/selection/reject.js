// Reject the selected photos.

import { t } from "../../../parts/text.js";
import { toast } from "../../../parts/ui.js";
import { readChosen } from "../../../service/chosen.js";
import { openRejectDialog } from "../../review/reject-dialog.js";
import { reject } from "../../review/rejections.js";

const MAX_REJECTED = 1000; // the browser sends one request for each photo

/** Ask for the reason, and reject *n* chosen photos (null if unknown). *done* gets the errors by photo. */
export async function rejectChosen(chosen, n, done) {
  const photos = n > MAX_REJECTED ? null : await readChosen(chosen, { limit: MAX_REJECTED + 1 });
  if (!photos || photos.length > MAX_REJECTED) return toast(t("review.rejection.limit", { limit: MAX_REJECTED }));
  const title = t("review.rejection.title", { n: photos.length, name: photos[0]?.filename });
  const seen = new Map(photos.map(({ id, read }) => [id, read]));
  const only = photos.length === 1 ? photos[0] : null;
  async function settle(body) {
    const errors = await reject(photos, body, seen);
    done(errors);
    return errors;
  }
  if (photos.length) await openRejectDialog(title, only, settle);
}
