// Deletions with undo. The photos vanish at once, and are deleted in one of two ways:
// - by a job that starts later, so that Undo can stop it. Jobs need the scope `operate`.
// - by a request for each photo. With a trash, Undo restores them; without one, the deletion is final.

import { remember, remembered } from "../parts/storage.js";
import { fetchJson } from "./api.js";
import { asTerms, readChosen } from "./chosen.js";
import { now } from "./clock.js";
import { beginJob, followJob, stopJob } from "./jobs.js";
import { forget, hide, listen, refresh, reveal, stillHidden } from "./photos.js";
import { onLeaving } from "./restart.js";
import { may, trashMs } from "./session.js";

export const UNDO_WINDOW_S = 30;
const MARGIN_MS = 500; // for the latency of a request
const STORED = "deletions"; // for other tabs, and after a reload
const MAX_REFRESHED = 200; // photos, to learn which were not deleted
const DELETIONS_AT_ONCE = 4;
const MAX_TRASHED_EACH = 200; // photos; more need a job, which continues after the tab is closed
const MAX_HIDDEN = 10_000; // photos of a search that are hidden before the job deletes them

/** Oldest first: `job` (its id), the hidden `ids`, their number `n`, and `until` when undo is possible. */
let deletions = [];
/** The latest deletion by requests into the trash: `ids`, `n` and `until`, as above. */
let trashed = null;

const listeners = new Set();
/**
 * Call *listener* with a name and details: `changed`, `done` (n), `refused` and `notUndone` (error), `failed` (photos,
 * reason), or `restore` (ids) and `restoreJob` (its id), which ask for photos to be taken out of the trash.
 */
export function onDeletion(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}
const emit = (...detail) => [...listeners].forEach((listener) => listener(...detail));

export const isDeletionUndoable = () => may("operate") || trashMs() > 0;
const canUndo = ({ undone, until }) => !undone && until - MARGIN_MS > now();
/** The latest deletion that can be undone. */
export function latestDeletion() {
  const delayed = deletions.findLast(canUndo);
  if (!trashed || !canUndo(trashed)) return delayed;
  return delayed?.until > trashed.until ? delayed : trashed;
}
/** The number of photos that are hidden here, but not deleted yet. */
export const hiddenPhotos = () => deletions.filter(canUndo).reduce((sum, { n }) => sum + n, 0);

const store = () =>
  remember(
    STORED,
    deletions.filter(({ job }) => job),
  );

/**
 * Delete chosen photos: ids, loaded photos, or the terms of a search.
 * *known* are loaded photos that these terms find.
 */
export async function deletePhotos(chosen, known = []) {
  if (!usesJob(chosen)) return deleteEach(chosen).catch((error) => emit("refused", error));
  const some = Array.isArray(chosen) ? chosen : known;
  const ids = chosen.ids ?? some.map(({ id }) => id);
  const deletion = { ids, n: ids.length, until: now() + UNDO_WINDOW_S * 1000 };
  hide(ids);
  deletion.made = beginJob("delete", chosen, { begins_in_s: UNDO_WINDOW_S });
  deletions.push(deletion);
  emit("changed");
  try {
    const job = await deletion.made;
    Object.assign(deletion, { job: job.id, n: job.total, until: Date.parse(job.begins_at) });
  } catch (error) {
    deletions = deletions.filter((other) => other !== deletion);
    reveal(ids);
    emit("changed");
    return emit("refused", error);
  }
  store();
  emit("changed");
  follow(deletion);
  if (!chosen.ids && !Array.isArray(chosen)) hideFound(deletion, chosen);
}

function usesJob(chosen) {
  if (!may("operate")) return false;
  const { ids } = asTerms(chosen);
  return !trashMs() || !ids || ids.length > MAX_TRASHED_EACH;
}

async function deleteEach(chosen) {
  const ids = (await readChosen(chosen)).map(({ id }) => id);
  const queue = ids.values();
  const failed = [];
  const restorable = [];
  let reason;
  const work = async () => {
    for (const id of queue) {
      try {
        const deleted = await fetchJson(`/photos/${id}`, { method: "DELETE" });
        if (deleted.restorable_until) restorable.push(id);
      } catch (error) {
        failed.push(id);
        reason = error.message;
      }
    }
  };
  trashed = null; // Undo must not restore the deletion before this one
  emit("changed");
  hide(ids); // until the stream reports the deletion: an earlier event may still be on its way
  const stopWarning = onLeaving((event) => event.preventDefault()); // closing the tab would stop the deletion
  await Promise.all(Array.from({ length: DELETIONS_AT_ONCE }, work));
  stopWarning();
  const back = reveal(failed);
  if (restorable.length) trashed = { ids: restorable, n: restorable.length, until: now() + UNDO_WINDOW_S * 1000 };
  if (back.length) emit("failed", back, reason);
  else if (restorable.length) emit("changed");
  else emit("done", ids.length);
}

/** The results of a search may also appear in other lists. */
async function hideFound(deletion, terms) {
  const found = await readChosen(terms, { limit: MAX_HIDDEN }).catch(() => []);
  if (deletion.undone) return;
  deletion.ids = [...new Set([...deletion.ids, ...found.map(({ id }) => id)])];
  hide(deletion.ids);
  store();
}

/** Undo the latest deletion, if that is still possible. */
export function undoDeletion() {
  const deletion = latestDeletion();
  if (!deletion || deletion !== trashed) return undo(deletion);
  trashed = null;
  emit("restore", deletion.ids);
}

/** Stop offering to take the latest deletion out of the trash, whose photos may be gone. */
export function endUndoFromTrash() {
  trashed = null;
  emit("changed");
}

/** Cancel a job that has not started; if it is a deletion from this browser, show the photos again. */
export const undoJob = async (id) =>
  (await undo(deletions.find(({ job, undone }) => job === id && !undone))) || stopJob(id);

async function undo(deletion) {
  if (!deletion) return false;
  deletion.undone = true;
  reveal(deletion.ids);
  emit("changed");
  try {
    const job = await endJob(deletion.job ?? (await deletion.made).id);
    const cameLate = job.done > 0 || (job.state === "done" && job.in_trash > 0);
    if (cameLate && trashMs()) emit("restoreJob", job.id);
  } catch (error) {
    deletion.undone = false;
    hide(deletion.ids);
    emit("changed");
    emit("notUndone", error);
  }
  store();
  return true;
}

/** Stop a job, and return it. With a trash, it may have ended already, because its photos can be restored. */
async function endJob(id) {
  try {
    return await stopJob(id);
  } catch (error) {
    if (error.code !== "job_ended" || !trashMs()) throw error;
    return fetchJson(`/jobs/${id}`);
  }
}

/** Wait until the photos are deleted; show those again that are not. */
async function follow(deletion) {
  await new Promise((resolve) => setTimeout(resolve, deletion.until - now()));
  emit("changed");
  const job = deletion.undone ? null : await followJob(deletion.job).catch((error) => ({ reason: error.message }));
  deletions = deletions.filter((other) => other !== deletion);
  store();
  if (!job) return;
  if (job.state === "done" && !job.failed) {
    const loaded = reveal(deletion.ids);
    const openedAt = now() - performance.now();
    if (Date.parse(job.finished_at) < openedAt) return; // they were read after the job, so they have been restored
    return loaded.forEach(forget); // the stream was slower
  }
  await Promise.allSettled(stillHidden(deletion.ids).slice(0, MAX_REFRESHED).map(refresh));
  const back = reveal(stillHidden(deletion.ids));
  if (back.length) emit("failed", back, job.reason ?? job.last_error);
}

/** Apply the deletions and undos of other tabs, and of this one before a reload. */
export function loadStoredDeletions() {
  if (!may("operate")) return; // they are an earlier user's
  for (const stored of remembered(STORED, [])) {
    const known = deletions.find(({ job }) => job === stored.job);
    if (!known && !stored.undone) {
      deletions.push(stored);
      hide(stored.ids);
      follow(stored);
    } else if (known && stored.undone && !known.undone) {
      known.undone = true;
      reveal(known.ids);
    } else if (known && !known.undone && stored.ids.length > known.ids.length) {
      known.ids = stored.ids;
      hide(known.ids);
    }
  }
  emit("changed");
}

addEventListener("storage", ({ key }) => key === STORED && loadStoredDeletions());

/** Undo no longer covers photos that were restored in another way, for example in the trash. */
listen((changed) => {
  if (!trashed) return;
  const restored = new Set([...changed].filter(({ status }) => status !== "deleted").map(({ id }) => id));
  const ids = trashed.ids.filter((id) => !restored.has(id));
  if (ids.length === trashed.n) return;
  trashed = ids.length ? { ...trashed, ids, n: ids.length } : null;
  emit("changed");
});
