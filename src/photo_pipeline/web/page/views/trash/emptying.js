// Empty the trash with a job, after a confirmation.

import { h } from "../../parts/preact.js";
import { followWithProgress } from "../../parts/progress-toast.js";
import { t } from "../../parts/text.js";
import { button, openDialog, toast } from "../../parts/ui.js";
import { beginJob } from "../../service/jobs.js";

/** Ask whether to remove *n* chosen photos (null if unknown) for good. Call *done* when the job has ended. */
export function confirmEmptying(chosen, n, done) {
  const confirm = () => {
    dialog.close();
    empty(chosen).then(done);
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "empty-title", "aria-describedby": "empty-help" },
    h("h2", { id: "empty-title" }, n === null ? t("trash.empty.questionAll") : t("trash.empty.question", { n })),
    h("p", { id: "empty-help" }, t("trash.empty.help")),
    h(
      "p",
      { class: "row" },
      button(t("gallery.keep"), { onClick: () => dialog.close() }),
      button(t("trash.empty.confirm"), { kind: "risky", onClick: confirm }, "trash"),
    ),
  );
}

async function empty(chosen) {
  try {
    const begun = await beginJob("empty_trash", chosen);
    const job = await followWithProgress(begun, t("trash.empty.progress"));
    const sentences = [
      t("trash.empty.done", { n: job.done }),
      job.preserved > 0 && t("trash.empty.preserved", { n: job.preserved }),
      job.failed > 0 && t("trash.empty.failed", { n: job.failed, reason: job.last_error }),
      job.left > 0 && t("trash.left", { n: job.left }),
    ];
    toast(sentences.filter(Boolean).join(" "));
  } catch (error) {
    toast(t("operations.didNotWork", { reason: error.message }));
  }
}
