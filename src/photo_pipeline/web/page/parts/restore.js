// Restore photos from the trash, and report the result.

import { countChosen } from "../service/chosen.js";
import { beginJob } from "../service/jobs.js";
import { may } from "../service/session.js";
import { readTrash, restorePhoto } from "../service/trash.js";
import { confirmUndo, openConfirmation } from "./confirmation.js";
import { keptText } from "./job-notes.js";
import { followWithProgress } from "./progress-toast.js";
import { retryAction, sendEach } from "./send-each.js";
import { t } from "./text.js";
import { toast } from "./ui.js";

/** Restore the photos with these *ids*, each by a request. */
export async function restoreEach(ids) {
  const { done, errors } = await sendEach(ids, t("trash.progress"), restorePhoto);
  const [error] = errors.values();
  const reason = error?.code === "photo_deleted" ? t("trash.notInTrash") : error?.message;
  const retry = retryAction(errors, restoreEach);
  const result = resultText(done.length, errors.size, reason);
  toast(retry ? `${result} ${t("trash.stillThere")}` : result, retry);
}

/** Restore the photos in the trash that match *terms*: by a job if the user may start one. */
export async function restoreAll(terms) {
  try {
    if (!may("operate")) {
      const { items } = await readTrash(terms);
      return await restoreEach(items.map(({ id }) => id));
    }
    const begun = await beginJob("restore", terms);
    const job = await followWithProgress(begun, t("trash.progress"));
    toast(resultText(job.done, job.failed, job.last_error, job.left, keptText(job)));
  } catch (error) {
    toast(t("trash.refused", { reason: error.message }));
  }
}

/** Ask before restoring *n* photos (null if unknown), because others may have deleted some of them on purpose. */
export function confirmRestore(n, terms, restore) {
  const question = {
    name: "restore",
    title: n === null ? t("trash.questionAll") : t("trash.question", { n }),
    help: t(terms.deleted_by_job ? "trash.questionHelpJob" : "trash.questionHelp"),
    label: t("trash.restore"),
    kind: "main",
    icon: "undo",
  };
  openConfirmation(question, restore);
}

/** Ask, and undo the deletion job with this *id*. That restores the photos that nobody else has deleted. */
export async function undoDeletionJob(id) {
  const terms = { deleted_by_job: id };
  const n = await countChosen({ ...terms, restorable: true });
  if (document.querySelector("dialog[open]")) return; // a second click came before the response
  const undo = () => restoreAll(terms);
  // Undo the job even if no photo comes back now. Otherwise two jobs with the same photos would block each other.
  if (n === 0) confirmUndo(id, t("trash.noneOfJob"), undo);
  else confirmRestore(n, terms, undo);
}

function resultText(done, failed, reason, left = 0, kept = "") {
  const sentences = [
    (done > 0 || !(failed || kept)) && t("trash.restored", { n: done }),
    kept,
    failed > 0 && t("trash.failed", { n: failed, reason }),
    left > 0 && t("trash.left", { n: left }),
  ];
  return sentences.filter(Boolean).join(" ");
}
