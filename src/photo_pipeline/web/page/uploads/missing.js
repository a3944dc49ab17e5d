// After a reload, uploads resume with the stored files, and the user chooses the others again.

import { t } from "../parts/text.js";
import { go, toast } from "../parts/ui.js";
import { may } from "../service/session.js";
import { active, batchOf, newKey, reportBatch } from "./batches.js";
import { finish, forgetUploads, interrupted, isStorageOpen } from "./persistence.js";
import { enqueue } from "./queue.js";
import { records } from "./records.js";
import { terminate } from "./resumable.js";

let earlier = []; // all files of the batches that have missing files
let resumed = false;
const isMissing = ({ over, file }) => !over && !file;
const ownOf = (batch) => earlier.filter((entry) => entry.batch === batch.id);

const known = interrupted().then((found) => {
  const unnamed = newKey(); // a stored entry may lack the batch id
  earlier = found.map((entry) => ({ ...entry, batch: entry.batch ?? unnamed }));
});

/** Resume the uploads that a reload has interrupted, and show which files are missing. */
export async function resumeUploads() {
  await known;
  if (resumed) return;
  resumed = true;
  const batches = [...new Set(earlier.map(({ batch }) => batch))].map(batchOf);
  for (const batch of batches) {
    const own = ownOf(batch);
    batch.at ??= own[0].at;
    batch.chosen ||= own.length;
    batch.missing = own.filter(isMissing);
    const kept = own.filter(({ file }) => file);
    if (kept.length)
      enqueue(
        batch,
        kept.map((one) => ({ ...one, kept: true })),
      );
  }
  const inProgress = may("read") ? records().filter(({ sent, over }) => sent && !over) : [];
  for (const batch of [...batches, ...inProgress.map(({ id }) => batchOf(id))]) {
    active.add(batch);
    batch.read().then(() => leaveOutArrived(batch));
  }
  dropComplete();
  reportBatch();
  const last = batches.findLast(({ missing }) => missing.length);
  if (last && ["", "#/", "#/photos"].includes(location.hash)) go(`#/uploads/${last.id}`);
}

/** The reload may have lost the response to an upload: a file that the service has is not missing. */
function leaveOutArrived(batch) {
  const nameOf = ({ bytes, size = bytes, filename, name = filename }) => `${size} ${name}`;
  const there = Map.groupBy(batch.photos, nameOf);
  for (const entry of ownOf(batch).filter(({ over }) => over)) there.get(nameOf(entry))?.pop();
  for (const entry of batch.missing) {
    if (!there.get(nameOf(entry))?.pop()) continue;
    entry.over = true;
    finish(entry.key);
  }
  batch.missing = batch.missing.filter(isMissing);
  dropComplete();
  reportBatch();
}

function dropComplete() {
  earlier = earlier.filter(({ batch }) => batchOf(batch).missing.length);
}

/** Give up the missing files of a batch. */
export function leaveOut(batch) {
  forgetUploads(ownOf(batch).filter(({ over, file }) => over || !file));
  for (const { key } of batch.missing) terminate(key);
  batch.chosen -= batch.missing.length;
  batch.missing = [];
  batch.keep();
  dropComplete();
  reportBatch();
}

/** The fields and the key with which to send a missing file. It is private if it was, or if uploads *are* now. */
function fieldsOfMissing({ preset, folder = "", key, isPrivate: wasPrivate }, arePrivate) {
  if (wasPrivate || !arePrivate) return { preset, folder, key, isPrivate: wasPrivate };
  // A repeated Idempotency-Key must come with the same fields, so this is a new upload.
  finish(key);
  terminate(key);
  return { preset, folder, isPrivate: true };
}

/**
 * Find missing files among those that the user has chosen, and leave out others from before the reload. Return a map of
 * uploads to what belongs to them; what is new belongs to null.
 */
export async function recall(files, preset, isPrivate) {
  if (await isStorageOpen()) await known;
  const byName = Map.groupBy(earlier, ({ name, size }) => `${size} ${name}`);
  const found = new Map();
  const add = (batch, upload) => found.set(batch, [...(found.get(batch) ?? []), upload]);
  let others = 0;
  for (const file of files) {
    const alike = byName.get(`${file.size} ${file.name}`) ?? [];
    const same = ({ modified }) => modified === file.lastModified;
    // Phones may give a photo a new time whenever it is chosen.
    const one = alike.find((each) => isMissing(each) && same(each)) ?? alike.find(same) ?? alike.find(isMissing);
    if (!one) add(null, { file, preset, isPrivate });
    else if (isMissing(one)) {
      add(batchOf(one.batch), { file, ...fieldsOfMissing(one, isPrivate) });
      one.file = file;
    } else others += 1;
  }
  for (const batch of found.keys()) if (batch) batch.missing = batch.missing.filter(isMissing);
  dropComplete();
  if (others) toast(t("uploads.noSecondUpload", { n: others }));
  return found;
}
