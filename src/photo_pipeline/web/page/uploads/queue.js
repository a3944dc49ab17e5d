// The upload queue: four at a time, each retried under its key until the API accepts or refuses it.

import { tooLarge } from "../parts/messages.js";
import { t } from "../parts/text.js";
import { ApiError, apiUrl, onKeyNeeded, parseJson, reportKeyNeeded } from "../service/api.js";
import { now } from "../service/clock.js";
import { idPrefix } from "../service/ids.js";
import { applyChange, forget, photos, refreshQuietly, report, unsent } from "../service/photos.js";
import { maxUploadBytes, stagesOf } from "../service/presets.js";
import { isRestarting } from "../service/restart.js";
import { abortOnStall } from "../service/stalls.js";
import { earlyChanges, whileUploading } from "../service/unknown-photos.js";
import { newKey, reportBatch } from "./batches.js";
import { finish, remember, tidy } from "./persistence.js";
import { measure } from "./previews.js";
import { sendResumably, terminate } from "./resumable.js";

const AT_ONCE = 4;
const CHUNK = 25; // files are enqueued in chunks, so that the page stays responsive
const MIN_RESUMABLE_BYTES = 5e6; // a smaller file is simply sent again
const MAX_RETRY_DELAY_MS = 30_000;
const PERMANENT = [400, 403, 410, 413, 415, 422];

const waiting = [];
const running = new Map(); // upload: its request
let pausing = 0; // uploads that wait for a retry, and batches that are being enqueued
let paused = false;

export const sending = () => running.size + waiting.length + pausing > 0;
whileUploading(() => running.size > 0);

const pathsOfDropped = new WeakMap();

/** Remember the path of a file from a dropped folder, which only its entry knows. */
export const setPath = (file, path) => pathsOfDropped.set(file, path);

export const folderOf = (file) =>
  (pathsOfDropped.get(file) ?? file.webkitRelativePath).split("/").slice(0, -1).filter(Boolean).join("/");

/**
 * Begin to upload files, {file, preset, isPrivate}, that belong to *batch*; after a reload with the `key` that was used
 * before, and `kept` if the browser still has their bytes.
 */
export async function enqueue(batch, chosen) {
  const uploads = withoutTooLarge(batch, chosen).map(({ file, preset, isPrivate, folder, key, kept }) => ({
    batch,
    file,
    preset,
    isPrivate,
    folder: folder ?? folderOf(file),
    key: key ?? newKey(),
    kept,
    tries: 0,
    stalls: 0,
    offset: 0,
    photo: null,
  }));
  pausing += 1; // from here on, a reload needs confirmation
  const remembered = remember(uploads.filter(({ kept }) => !kept));
  batch.begin(uploads.length);
  const order = orderOf(now());
  for (let n = 0; n < uploads.length; n += CHUNK) {
    const some = uploads.slice(n, n + CHUNK);
    for (const [i, upload] of some.entries()) upload.photo = photoOf(upload, order(n + i));
    // Measure the last files, which are visible; the others get a likely aspect ratio.
    const visible = some.filter((_, i) => n + i >= uploads.length - CHUNK);
    await Promise.all(visible.map(({ photo }) => measure(photo)));
    for (const { photo } of some) {
      unsent.add(photo);
      batch.photos.add(photo);
      report(photo);
    }
    waiting.push(...some);
    fill();
    await new Promise((resolve) => setTimeout(resolve));
  }
  pausing -= 1;
  fill();
  for (const { photo } of await remembered) photo.unkept = true;
  reportBatch();
}

/** Refuse oversized files here: a browser reads the response only after it has sent the whole file. */
function withoutTooLarge(batch, files) {
  const fitting = [];
  for (const one of files) {
    if (one.file.size <= maxUploadBytes()) fitting.push(one);
    else batch.refuse(one.file.name, { detail: tooLarge(maxUploadBytes()) });
  }
  reportBatch();
  return fitting;
}

/** Sort keys for the photos of a batch, in the form of ids: the last one is on top, as the API will list them. */
function orderOf(moment) {
  const beginning = idPrefix(moment);
  return (n) => `${beginning}-7fff-bfff-${String(n).padStart(12, "0")}`;
}

/** @returns {Photo} A placeholder to show before the service knows the photo. */
const photoOf = ({ batch, file, preset, isPrivate }, order) => ({
  id: null,
  batch: batch.id,
  order,
  file,
  filename: file.name,
  bytes: file.size,
  width: 3,
  height: 2,
  preset,
  private: isPrivate,
  status: "queued",
  revision: 0,
  sending: null,
  renditions: [],
  stages: stagesOf({ preset }),
  created_at: new Date(now()).toISOString(),
  moderation: null,
});

function fill() {
  if (isRestarting()) return;
  while (!paused && running.size < AT_ONCE && waiting.length) run(waiting.shift());
  if (!sending()) tidy();
  reportBatch();
}

async function run(upload) {
  const { photo } = upload;
  running.set(upload, null);
  try {
    accepted(upload, await send(upload));
  } catch (error) {
    if (error.status === 401) {
      paused = true;
      waiting.unshift(upload);
      reportKeyNeeded();
    } else if (error.code === "daily_limit") {
      for (const one of [upload, ...waiting.splice(0)]) refused(one, error);
    } else if (PERMANENT.includes(error.status) || error.code === "file_gone") {
      refused(upload, error);
    } else {
      const ms = error.waitMs || Math.min(MAX_RETRY_DELAY_MS, 1000 * 2 ** upload.tries);
      upload.tries += 1;
      photo.pause = error.status ? t("gallery.againSoon") : t("uploads.waitsForConnection");
      photo.cut = !error.status;
      pausing += 1;
      setTimeout(() => {
        pausing -= 1;
        waiting.unshift(upload);
        fill();
      }, ms);
    }
    photo.sending = null;
    report(photo);
  } finally {
    running.delete(upload);
    fill();
  }
}

async function send(upload) {
  const { batch, file, preset, isPrivate, folder, key, photo } = upload;
  const fields = { preset, ...(isPrivate && { private: "true" }), ...(folder && { folder }), batch: batch.id };
  const onRequest = (/** @type {XMLHttpRequest} */ request) => {
    abortOnStall(request, upload.stalls);
    request.addEventListener("abort", () => {
      upload.stalls += 1;
    });
    request.addEventListener("load", () => {
      photo.cut = false;
    });
  };
  const onProgress = (sent, total) => {
    photo.sending = sent / total;
    report(photo);
  };
  const onResume = (offset) => {
    if (offset > upload.offset) upload.tries = 0; // do not back off while the upload advances
    upload.offset = offset;
  };
  photo.pause = undefined;
  if (!upload.stalls) photo.cut = false; // after a stall, only a response shows that the connection works
  const request = await (file.size < MIN_RESUMABLE_BYTES
    ? sendForm(file, key, fields, { onRequest, onProgress })
    : sendResumably(file, key, fields, { onRequest, onResume, onProgress }));
  const { status } = request;
  const header = (name) => request.getResponseHeader(name);
  const body = parseJson(request.responseText);
  if (status === 202) return { id: body.id, replayed: header("Idempotency-Replayed") };
  if (header("Photo-Id")) return { id: header("Photo-Id"), replayed: upload.offset > 0 };
  const ofProxy = status === 413 ? { code: "proxy_limit" } : undefined;
  // The browser reports a lost connection and an unreadable file as the same error.
  const problem = status || (await isReadable(file)) ? (body ?? ofProxy) : { code: "file_gone" };
  throw new ApiError(status, problem, header("Retry-After"));
}

/**
 * Send the file with XMLHttpRequest, because fetch does not report upload progress.
 * @returns {Promise<XMLHttpRequest>}
 */
function sendForm(file, key, fields, { onRequest, onProgress }) {
  return new Promise((resolve) => {
    const form = new FormData();
    for (const [name, value] of Object.entries({ ...fields, file })) form.append(name, value);
    const request = new XMLHttpRequest();
    request.open("POST", apiUrl("/upload/"));
    request.setRequestHeader("Idempotency-Key", key);
    request.upload.onprogress = ({ loaded, total }) => onProgress(loaded, total);
    request.onloadend = () => resolve(request);
    onRequest(request);
    request.send(form);
  });
}

async function isReadable(file) {
  try {
    return Boolean(await file.slice(0, 1).arrayBuffer());
  } catch {
    return false;
  }
}

function accepted(upload, { id, replayed }) {
  const { batch, photo } = upload;
  finish(upload.key);
  batch.left();
  delete photo.sending;
  const other = photos.get(id); // the stream, or a page of the list, was faster
  if (other && other !== photo) {
    other.status = "deleted";
    report(other);
  }
  unsent.delete(photo);
  photo.id = id;
  photos.set(id, photo);
  earlyChanges(id).forEach((change) => applyChange(photo, change));
  if (other || replayed) refreshQuietly(photo); // its events came earlier
  report(photo);
}

function refused(upload, error) {
  const { batch, photo } = upload;
  finish(upload.key);
  terminate(upload.key);
  batch.photos.delete(photo);
  batch.left();
  batch.refuse(photo.filename, { code: error.code, detail: error.detail });
  unsent.delete(photo);
  forget(photo);
}

/** Resume after signing in. */
export function resume() {
  paused = false;
  fill();
}
onKeyNeeded(() => {
  paused = true;
});
