// Empty the trash after a confirmation: with a job, or photo by photo for an owner.

import { openConfirmation } from "../../parts/confirmation.js";
import { keptText } from "../../parts/job-notes.js";
import { followWithProgress } from "../../parts/progress-toast.js";
import { sendEach } from "../../parts/send-each.js";
import { t } from "../../parts/text.js";
import { toast } from "../../parts/ui.js";
import { endUndoFromTrash } from "../../service/deletion.js";
import { beginJob } from "../../service/jobs.js";
import { may, mayEdit, tokenOwner } from "../../service/session.js";
import { eraseFromTrash, readTrash } from "../../service/trash.js";

export const mayEmpty = () => (tokenOwner() ? mayEdit() : may("operate"));

/** Ask whether to remove *n* chosen photos (null if unknown) for good. Call *done* afterwards. */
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
  endUndoFromTrash();
  try {
    const sentences = await (tokenOwner() ? eraseEach(chosen) : emptyByJob(chosen));
    toast(sentences.filter(Boolean).join(" "));
  } catch (error) {
    toast(t("operations.didNotWork", { reason: error.message }));
  }
}

async function emptyByJob(chosen) {
  const begun = await beginJob("empty_trash", chosen);
  const job = await followWithProgress(begun, t("trash.empty.progress"));
  return [
    t("trash.empty.done", { n: job.done }),
    keptText(job),
    job.preserved > 0 && t("trash.empty.preserved", { n: job.preserved }),
    job.failed > 0 && t("trash.empty.failed", { n: job.failed, reason: job.last_error }),
    job.left > 0 && t("trash.left", { n: job.left }),
  ];
}

async function eraseEach(chosen) {
  const photos = Array.isArray(chosen) ? chosen : (await readTrash(chosen)).items;
  const { done, errors } = await sendEach(photos, t("trash.empty.progress"), eraseFromTrash);
  const [error] = errors.values();
  return [
    t("trash.empty.done", { n: done.filter(Boolean).length }),
    error && t("trash.empty.failed", { n: errors.size, reason: error.message }),
  ];
}
