// Empty the trash with a job, after a confirmation.

import { openConfirmation } from "../../parts/confirmation.js";
import { keptText } from "../../parts/job-notes.js";
import { followWithProgress } from "../../parts/progress-toast.js";
import { t } from "../../parts/text.js";
import { toast } from "../../parts/ui.js";
import { beginJob } from "../../service/jobs.js";

/** Ask whether to remove *n* chosen photos (null if unknown) for good. Call *done* when the job has ended. */
export function confirmEmptying(chosen, n, done) {
  const question = {
    name: "empty",
    title: n === null ? t("trash.empty.questionAll") : t("trash.empty.question", { n }),
    help: t("trash.empty.help"),
    label: t("trash.empty.confirm"),
    kind: "risky",
    icon: "trash",
  };
  openConfirmation(question, () => empty(chosen).then(done));
}

async function empty(chosen) {
  try {
    const begun = await beginJob("empty_trash", chosen);
    const job = await followWithProgress(begun, t("trash.empty.progress"));
    const sentences = [
      t("trash.empty.done", { n: job.done }),
      keptText(job),
      job.preserved > 0 && t("trash.empty.preserved", { n: job.preserved }),
      job.failed > 0 && t("trash.empty.failed", { n: job.failed, reason: job.last_error }),
      job.left > 0 && t("trash.left", { n: job.left }),
    ];
    toast(sentences.filter(Boolean).join(" "));
  } catch (error) {
    toast(t("operations.didNotWork", { reason: error.message }));
  }
}
