// All photos that the page knows, kept up to date by the stream of changes.

import { ask } from "./api.js";
import { beginningOf, timeOf } from "./ids.js";
import { stagesOf, USUAL } from "./presets.js";

/** id: a photo as in a list of the API, and `stages`: the status of each stage by its name. */
export const photos = new Map();

/** Photos on their way from this page, which the service does not know yet. */
export const unsent = new Set();

const READS_AT_ONCE = 4;

/* Listeners get all changes since the last frame of the screen at once. */

const listeners = new Set();
const changed = new Set();
let due = 0;

/** Call *listener* with the set of changed photos; return what ends it. */
export function listen(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function report(photo) {
  changed.add(photo);
  due ||= requestAnimationFrame(() => {
    due = 0;
    const all = new Set(changed);
    changed.clear();
    for (const listener of [...listeners]) listener(all);
  });
}

/* What a photo is. */

export const inWork = (photo) => photo.status === "queued" || photo.status === "processing";
/** Whether people may not see it: it waits for detection or for a moderator, or was rejected. */
export const held = (photo) => Boolean(photo.moderation) && !["passed", "approved"].includes(photo.moderation.verdict);

/** The rendition to show at a width of so many pixels: the smallest that is large enough. */
export function rendition(photo, pixels) {
  const whole = photo.renditions.filter((one) => Math.abs(one.width / one.height - photo.width / photo.height) < 0.02);
  const clean = whole.filter((one) => one.stage === "resize");
  const same = whole.filter((one) => one.stage in USUAL); // a stage of a package may show something else
  const fitting = [clean, same, whole, photo.renditions].find((some) => some.length) ?? [];
  const sorted = [...fitting].sort((a, b) => a.width - b.width);
  return sorted.find((one) => one.width >= Math.min(pixels, sorted.at(-1).width));
}

/* What the API said about a photo: in a list, or in its status document. */

const KEPT = [
  "id",
  "status",
  "revision",
  "stage",
  "filename",
  "bytes",
  "width",
  "height",
  "preset",
  "batch",
  "alt_text",
  "labels",
  "origin",
  "created_at",
  "placeholder",
  "moderation",
  "error",
];

/** The place of a photo in lists: its id, which begins with its time, or an id of its upload if that came later. */
function placeOf({ id, created_at }) {
  const uploaded = Date.parse(created_at);
  return uploaded - timeOf(id) < 1000 ? id : beginningOf(uploaded) + id.slice(13);
}

/** Take over a photo from an answer of the API; return it. `read` is the revision of the latest answer. */
export function merge(said) {
  const photo = photos.get(said.id) ?? leaving.get(said.id) ?? { order: placeOf(said) };
  if (photo.read >= said.revision) return photo;
  if (photo.revision > said.revision) {
    // the stream was faster: read once more
    photo.stale = true;
    report(photo);
    return photo;
  }
  photo.read = said.revision;
  for (const name of KEPT) photo[name] = said[name];
  photo.renditions = said.renditions.map(({ name, stage, width, height, format, url, reserved }) => ({
    name,
    stage,
    width,
    height,
    format,
    url,
    reserved,
  }));
  photo.stages = said.stages
    ? Object.fromEntries(said.stages.map(({ name, status }) => [name, status]))
    : stagesOf(photo);
  photo.stale = false;
  if (said.status === "deleted") return forget(photo);
  if (!inWork(photo) && photo.status !== "failed") dropPreview(photo);
  if (leaving.has(photo.id)) return conceal(photo);
  photos.set(photo.id, photo);
  report(photo);
  return photo;
}

/** Take a photo out that is deleted, or was refused. */
export function forget(photo) {
  photos.delete(photo.id);
  leaving.delete(photo.id);
  photo.status = "deleted";
  dropPreview(photo);
  report(photo);
  return photo;
}

/* Photos that are about to be deleted look deleted, until that has happened or is taken back. */

const leaving = new Map(); // id: photo; null if the page has not read it

function conceal(photo) {
  photos.delete(photo.id);
  leaving.set(photo.id, photo);
  photo.kept = photo.status;
  photo.status = "deleted";
  report(photo);
  return photo;
}

export function hide(ids) {
  for (const id of ids) {
    if (photos.has(id)) conceal(photos.get(id));
    else if (!leaving.has(id)) leaving.set(id, null);
  }
}

/** Those of the hidden photos that are not known to be deleted. */
export const stillHidden = (ids) => ids.filter((id) => leaving.has(id));

/** Show hidden photos again in their places; return those that the page knows. */
export function bringBack(ids) {
  const back = ids.map((id) => leaving.get(id)).filter(Boolean);
  ids.forEach((id) => leaving.delete(id));
  for (const photo of back) {
    photo.status = photo.kept;
    photos.set(photo.id, photo);
    report(photo);
  }
  return back;
}

/** Free the picture of an upload soon, when no tile shows it any more. */
function dropPreview(photo) {
  if (photo.preview) setTimeout(URL.revokeObjectURL, 10_000, photo.preview);
  photo.file = photo.preview = null;
}

/* Reading status documents: several at a time, each photo once, the latest request first. */

const waiting = new Map(); // id: those who wait for the answer
let reading = 0;

/** Read a photo's status document and merge it. */
export function refresh(id) {
  const promise = new Promise((resolve, reject) => {
    const others = waiting.get(id) ?? [];
    waiting.delete(id);
    waiting.set(id, [...others, { resolve, reject }]);
  });
  readNext();
  return promise;
}

async function readNext() {
  if (reading >= READS_AT_ONCE || !waiting.size) return;
  const [id, asked] = [...waiting].at(-1);
  waiting.delete(id);
  reading += 1;
  try {
    const document = await ask(`/status/${encodeURIComponent(id)}`);
    merge(document);
    asked.forEach(({ resolve }) => resolve(document));
  } catch (error) {
    asked.forEach(({ reject }) => reject(error));
  } finally {
    reading -= 1;
    readNext();
  }
}

/** Read a photo again when nobody waits for the answer. */
export const refreshQuietly = (photo) => {
  photo.stale = false;
  refresh(photo.id).catch(() => {
    photo.stale = true;
  });
};

/* One change, as a frame of the stream has it. It may contain the photo; else it says only what happened. */

export function applyChange(photo, change) {
  if (change.photo) return merge(change.photo);
  if (change.revision <= photo.revision) return;
  photo.revision = change.revision;
  const { stages } = photo;
  switch (change.type) {
    case "photo.queued":
      photo.status = "queued";
      photo.error = null;
      photo.stages = stagesOf({ preset: photo.preset });
      photo.stale = change.revision > 1; // a later run may reuse some stages
      break;
    case "stage.started":
      photo.status = "processing";
      photo.stage = change.stage;
      stages[change.stage] = "running";
      break;
    case "stage.done":
      stages[change.stage] = "done";
      photo.stale ||= !photo.preview && !photo.renditions.length;
      break;
    case "stage.retrying":
      stages[change.stage] = "retrying";
      break;
    case "stage.failed":
      stages[change.stage] = "failed";
      break;
    case "photo.failed":
      photo.status = "failed";
      photo.error = change.error ?? photo.error;
      photo.stale = true;
      break;
    case "photo.deleted":
      return forget(photo);
    case "photo.edited":
      photo.stale = true;
      break;
    default: // done, approved, rejected: only the document says whether people may see it
      photo.status = "done";
      photo.stale = true;
  }
  report(photo);
}
