// Restore photos from the trash, and report the result.

import { countChosen } from "../service/chosen.js";
import { beginJob, followJob } from "../service/jobs.js";
import { may } from "../service/session.js";
import { readTrash, restorePhoto } from "../service/trash.js";
import { openConfirmation } from "./confirmation.js";
import { sendEach } from "./send-each.js";
import { t } from "./text.js";
import { toast } from "./ui.js";

/** Restore the photos with these *ids*, each by a request. */
export async function restoreEach(ids) {
  const { done, errors } = await sendEach(ids, t("trash.progress"), restorePhoto);
  const [error] = errors.values();
  const reason = error?.code === "photo_deleted" ? t("trash.notInTrash") : error?.message;
  showResult(done.length, errors.size, reason);
}

/** Restore the photos in the trash that match *terms*: by a job if the user may start one. */
export async function restoreAll(terms) {
  try {
    if (!may("operate")) {
      const { items } = await readTrash(terms);
      return await restoreEach(items.map(({ id }) => id));
    }
    const begun = await beginJob("restore", terms);
    toast(t("trash.begun", { n: begun.total }));
    const job = await followJob(begun.id);
    showResult(job.done, job.failed, job.last_error, job.left);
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

/** Ask, and restore the photos that only the job with this *id* has deleted. */
export async function undoDeletionJob(id) {
  const terms = { deleted_by_job: id };
  const n = await countChosen({ ...terms, restorable: true });
  if (document.querySelector("dialog[open]")) return; // a second click came before the response
  if (n === 0) toast(t("trash.noneOfJob", { id }));
  else confirmRestore(n, terms, () => restoreAll(terms));
}

function showResult(done, failed, reason, left = 0) {
  const sentences = [
    (done > 0 || !failed) && t("trash.restored", { n: done }),
    failed > 0 && t("trash.failed", { n: failed, reason }),
    left > 0 && t("trash.left", { n: left }),
  ];
  toast(sentences.filter(Boolean).join(" "));
}
