// Reprocess the selected photos, optionally with another preset, and show the progress.

import { failure } from "../../../parts/messages.js";
import { openPresetDialog } from "../../../parts/preset-dialog.js";
import { followWithProgress } from "../../../parts/progress-toast.js";
import { t } from "../../../parts/text.js";
import { toast } from "../../../parts/ui.js";
import { asTerms } from "../../../service/chosen.js";
import { beginJob } from "../../../service/jobs.js";
import { photos, refresh } from "../../../service/photos.js";

const MAX_REFRESHED = 200; // photos, to learn which have failed

/**
 * Ask for the preset and start. *known* are the loaded photos, *n* counts all. *keep* gets the failed photos, and a
 * function that returns the reason.
 */
export function reprocess(chosen, known, n, keep) {
  const title = n === null ? t("gallery.againAll") : t("gallery.againTitle", { n });
  openPresetDialog({ title, present: "", photos: known, hasMore: known.length !== n }, async (to) => {
    try {
      const begun = await beginJob("reprocess", chosen, to ? { to } : {});
      const job = await followWithProgress(begun, t("gallery.actions.again"));
      await showResult(job, asTerms(chosen).ids, keep);
    } catch (error) {
      toast(t("gallery.againRefused", { reason: error.message }));
    }
  });
}

async function showResult(job, ids, keep) {
  const known = () => (ids ?? []).map((one) => photos.get(one)).filter((photo) => photo?.status === "failed");
  // The stream of changes may be slower.
  if (job.failed > known().length) await Promise.allSettled((ids ?? []).slice(0, MAX_REFRESHED).map(refresh));
  const failed = known();
  const done = t(job.state === "stopped" ? "gallery.againStopped" : "gallery.againDone", { n: job.done });
  const reason = job.reason ?? job.last_error;
  const refused = job.failed > 0 && t("gallery.againFailed", { n: job.failed, reason: reason ?? "" }).trim();
  toast([done, refused].filter(Boolean).join(" "));
  keep(failed, (photo) => (photo.error ? failure(photo.error.code).title : reason));
}
