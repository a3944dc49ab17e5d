// Reprocess the selected photos, optionally with another preset, and show the progress.

import { failure } from "../../../parts/messages.js";
import { openPresetDialog } from "../../../parts/preset-dialog.js";
import { ProgressToast } from "../../../parts/progress-toast.js";
import { t } from "../../../parts/text.js";
import { toast } from "../../../parts/ui.js";
import { asTerms } from "../../../service/chosen.js";
import { beginJob, followJob, stopJob } from "../../../service/jobs.js";
import { photos, refresh } from "../../../service/photos.js";

const MAX_REFRESHED = 200; // photos, to learn which have failed

/** Ask for the preset and start. *keep* gets the failed photos, and a function that returns the reason. */
export const reprocess = (chosen, n, keep) =>
  openPresetDialog(n === null ? t("gallery.againAll") : t("gallery.againTitle", { n }), "", async (to) => {
    try {
      follow(await beginJob("reprocess", chosen, to ? { to } : {}), asTerms(chosen).ids, keep);
    } catch (error) {
      toast(t("gallery.againRefused", { reason: error.message }));
    }
  });

/** Show the job's progress in every view until it has ended. */
async function follow({ id, total }, ids, keep) {
  const progress = new ProgressToast(t("gallery.actions.again"), total, () => stopJob(id).catch(() => {}));
  const show = ({ left }) => progress.show(total - left, t("operations.progress", { done: total - left, n: total }));
  show({ left: total });
  let job;
  try {
    job = await followJob(id, show);
  } catch (error) {
    return toast(t("gallery.againRefused", { reason: error.message }));
  } finally {
    progress.remove();
  }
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
