// The store of all loaded photos, kept up to date by the event stream.

import { fetchJson } from "./api.js";
import { idPrefix, timeOf } from "./ids.js";
import { BUILT_IN_STAGES, stagesOf } from "./presets.js";

/** @type {Map<string, Photo>} The photos by id. */
export const photos = new Map();

/** @type {Set<Photo>} The photos that this tab is still uploading. */
export const unsent = new Set();

const READS_AT_ONCE = 4;

/* Listeners get all changes of one animation frame at once. */

const listeners = new Set();
const changed = new Set();
let due = 0;

/**
 * Call *listener* with the changed photos; return a function that unsubscribes.
 * @param {(changed: Set<Photo>) => void} listener
 * @returns {() => void}
 */
export function listen(listener) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** @param {Photo} photo */
export function report(photo) {
  changed.add(photo);
  if (due) return;
  due = requestAnimationFrame(() => {
    due = 0;
    const all = new Set(changed);
    changed.clear();
    for (const listener of [...listeners]) listener(all);
  });
}

/* Properties of a photo. */

export const inProgress = (photo) => photo.status === "queued" || photo.status === "processing";
/** Whether a photo is withheld: it waits for detection or for a moderator, or was rejected. */
export const held = (photo) => Boolean(photo.moderation) && !["passed", "approved"].includes(photo.moderation.verdict);
export const isRejected = (photo) => photo.moderation?.verdict === "rejected";
export const awaitsModerator = (photo) => ["review", "blocked"].includes(photo.moderation?.verdict);
/** Whether only the gate withholds a photo, until detection has looked at it. */
export const awaitsDetection = (photo) => photo.moderation?.verdict === "pending" && photo.status !== "failed";

export const isUncropped = (one, photo) => Math.abs(one.width / one.height - photo.width / photo.height) < 0.02;

/** Whether a picture has the aspect ratio of *photo*, except for rounding to pixels. */
export function hasShapeOf(photo, { width, height }) {
  return Math.abs(width * photo.height - height * photo.width) <= Math.max(photo.width, photo.height);
}

/** The rendition to show at a width of so many pixels: the smallest that is large enough. */
export function rendition(photo, pixels) {
  const whole = photo.renditions.filter((one) => isUncropped(one, photo));
  const clean = whole.filter((one) => one.stage === "resize");
  const same = whole.filter((one) => one.stage in BUILT_IN_STAGES); // a third-party stage may show something else
  const fitting = [clean, same, whole, photo.renditions].find((some) => some.length) ?? [];
  const sorted = [...fitting].sort((a, b) => a.width - b.width);
  return sorted.find((one) => one.width >= Math.min(pixels, sorted.at(-1).width));
}

/**
 * What a list item or a status document shows, best first: its tags, else its labels.
 * @returns {string[]}
 */
export function detectedNames(data) {
  const names = (kind) => data[kind] ?? data.detection?.[kind]?.map(({ name }) => name) ?? [];
  return names("tags").length ? names("tags") : names("labels");
}

/**
 * The lines of text that hold a photo. A preset that blurs stores them without their `text`.
 * @param {Api.ReviewItem | Api.Detection} found
 * @returns {Partial<Api.DetectedText>[]}
 */
export function flaggedLines({ text = [], flagged_lines: withoutText = [] }) {
  const lines = [...text, ...withoutText];
  return lines.filter(({ flags }) => flags?.length > 0);
}

/* Merging responses: list items and status documents. */

/** @type {KeptField[]} */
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
  "origin",
  "created_at",
  "taken_at",
  "published_at",
  "placeholder",
  "picture_version",
  "moderation",
  "private",
  "public",
  "error",
];

/** The API's sort key of a photo: its id, with the upload time as its prefix if the upload came later. */
export function sortKey(/** @type {Pick<Photo, "id" | "created_at">} */ { id, created_at }) {
  const uploaded = Date.parse(created_at);
  return uploaded - timeOf(id) < 1000 ? id : idPrefix(uploaded) + id.slice(13);
}

/**
 * Merge a photo from an API response.
 * @param {Api.PhotoSummary | Api.StatusDocument} data
 * @returns {Photo}
 */
export function merge(data) {
  /** @type {Photo} */
  const photo = photos.get(data.id) ?? leaving.get(data.id) ?? forgotten.get(data.id) ?? { order: data.id };
  if (!photo.created_at) photo.order = sortKey(data);
  // A list of public photos omits the reserved renditions, so the same revision may come again with more.
  const hasMore = photo.read === data.revision && data.renditions.length > photo.renditions.length;
  if (photo.read >= data.revision && !hasMore) return photo;
  if (photo.revision > data.revision) {
    // the stream was faster: read once more
    photo.stale = true;
    report(photo);
    return photo;
  }
  photo.read = data.revision;
  Object.assign(photo, Object.fromEntries(KEPT.map((name) => [name, data[name]])));
  photo.tags = detectedNames(data);
  photo.renditions = data.renditions.map(({ name, stage, width, height, format, url, reserved = false }) => ({
    name,
    stage,
    width,
    height,
    format,
    url,
    reserved,
  }));
  photo.stages =
    "stages" in data ? Object.fromEntries(data.stages.map(({ name, status }) => [name, status])) : stagesOf(photo);
  photo.stale = false;
  if (data.status === "deleted") return forget(photo);
  forgotten.delete(photo.id);
  if (!inProgress(photo) && photo.status !== "failed") dropPreview(photo);
  if (leaving.has(photo.id)) return conceal(photo);
  photos.set(photo.id, photo);
  report(photo);
  return photo;
}

/**
 * @type {Map<string, Photo>} The deleted photos by id. A response from before the deletion may arrive after its event,
 * so only a later revision, which means a restore, brings a photo back.
 */
const forgotten = new Map();

/**
 * Remove a photo that was deleted or refused.
 * @param {Photo} photo
 */
export function forget(photo) {
  forgotten.set(photo.id, photo);
  photos.delete(photo.id);
  leaving.delete(photo.id);
  photo.status = "deleted";
  dropPreview(photo);
  report(photo);
  return photo;
}

/* Photos that are about to be deleted look deleted, until the deletion is done or undone. */

/** @type {Map<string, Photo>} The hidden photos by id; null for those that are not loaded. */
const leaving = new Map();

/** @param {Photo} photo */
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

/** The hidden photos that are not known to be deleted. */
export const stillHidden = (ids) => ids.filter((id) => leaving.has(id));

/** Record that a photo that is hidden or not loaded was deleted in this *revision*. Other photos stay as they are. */
export function forgetUnknown(id, revision) {
  const photo = leaving.get(id) ?? forgotten.get(id) ?? { id, order: id, revision };
  if (photos.has(id) || photo.revision > revision) return;
  forget(Object.assign(photo, { revision }));
}

/** Show hidden photos again; return those that are loaded. */
export function reveal(ids) {
  const back = ids.map((id) => leaving.get(id)).filter(Boolean);
  ids.forEach((id) => leaving.delete(id));
  for (const photo of back) {
    photo.status = photo.kept;
    photos.set(photo.id, photo);
    report(photo);
  }
  return back;
}

/**
 * Free the preview of an upload soon, when no tile shows it any more.
 * @param {Photo} photo
 */
function dropPreview(photo) {
  if (photo.preview) setTimeout(URL.revokeObjectURL, 10_000, photo.preview);
  photo.file = photo.preview = null;
}

/* Reading status documents: several at a time, each photo once, the latest request first. */

const waiting = new Map(); // id: the promises that wait for the response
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
    const document = await fetchJson(`/status/${encodeURIComponent(id)}`);
    merge(document);
    asked.forEach(({ resolve }) => resolve(document));
  } catch (error) {
    asked.forEach(({ reject }) => reject(error));
  } finally {
    reading -= 1;
    readNext();
  }
}

/** Refresh a photo in the background. */
export const refreshQuietly = (photo) => {
  photo.stale = false;
  refresh(photo.id).catch(() => {
    photo.stale = true;
  });
};

/* Events of the stream. An event contains the photo, or only what has happened. */

/** @param {Photo} photo */
export function applyChange(photo, change) {
  if (change.photo) return merge(change.photo);
  if (change.revision <= photo.revision) return;
  // A photo in the trash still gets reports and verdicts, but only its status document can bring it back.
  if (forgotten.has(photo.id)) return;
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
    case "photo.reported":
    case "photo.dismissed":
    case "photo.restored":
      photo.stale = true;
      break;
    default: // done, approved, rejected: only the document says whether it is withheld
      photo.status = "done";
      photo.stale = true;
  }
  report(photo);
}
