// Batches: the files that were chosen together. The service knows the photos, only this browser the other files.

import { readChosen } from "../service/chosen.js";
import { now } from "../service/clock.js";
import { held, listen } from "../service/photos.js";
import { cannotRead } from "../service/session.js";
import { onStreamBegun } from "../service/stream.js";
import { keepRecord, recordOf } from "./records.js";

const MAX_PHOTOS = 10_000;
const FRESH_MS = 60_000; // after a long sleep, events were missed
const MIN_SAMPLES = 3; // photos after which the time left can be estimated

const open = new Map(); // id: upload

/** The batches that were started or interrupted here, until the user closes them. */
export const active = new Set();

const observers = new Set();

/** Call *observer* when a batch changes, apart from its photos; return a function that unsubscribes. */
export function onBatch(observer) {
  observers.add(observer);
  return () => observers.delete(observer);
}
export const reportBatch = () => [...observers].forEach((observer) => observer());

/** crypto.randomUUID needs HTTPS or localhost. */
export const newKey = () =>
  [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, "0")).join("");

class Batch {
  photos = new Set(); // uploading, or uploaded
  missing = []; // files that the user has to choose again
  leaving = 0; // files that are not sent yet
  complete = false; // whether all of its photos are known
  error = null;
  #readAt = 0;
  #began = null; // when sending began, and how many photos had finished by then

  constructor(id, record) {
    this.id = id;
    this.here = Boolean(record); // whether this browser has sent it
    this.at = record?.at ?? null;
    this.chosen = record?.chosen ?? 0;
    this.refused = record?.refused ?? [];
    this.skipped = record?.skipped ?? []; // the names of a folder's other files
    this.over = record?.over ?? false;
  }

  /** Read its photos from the service, unless they are known. */
  async read() {
    if (this.complete && (this.leaving || Date.now() - this.#readAt < FRESH_MS)) return;
    await this.#readPhotos();
  }

  /** Read its photos again, if they were read before. */
  catchUp() {
    if (this.#readAt) this.#readPhotos();
  }

  async #readPhotos() {
    this.#readAt = Date.now();
    try {
      (await readChosen({ batch: this.id }, { limit: MAX_PHOTOS })).forEach((photo) => this.photos.add(photo));
      this.complete = true;
      this.error = null;
    } catch (error) {
      this.error = error;
    }
    reportBatch();
  }

  /** Start to send this many files. */
  begin(files) {
    active.add(this);
    this.leaving += files;
    this.#began ??= { at: Date.now(), over: this.state.over };
    this.over = false;
    this.keep();
  }

  /** Record that a file was sent or refused. */
  left() {
    this.leaving -= 1;
    if (this.sent) this.keep();
  }

  /** Whether all its files are sent. */
  get sent() {
    return !this.leaving && !this.missing.length;
  }

  refuse(name, { code, detail }) {
    this.refused.push({ name, code, detail });
    this.keep();
  }

  skip(names) {
    this.skipped = [...new Set([...this.skipped, ...names])]; // the user may choose the folder again
    this.keep();
  }

  /** Record that every photo has finished. */
  end() {
    this.over = true;
    this.keep();
  }

  keep() {
    this.here = true;
    keepRecord(this);
  }

  /** Its photos by state, and how many files it has. */
  get state() {
    const all = [...this.photos].filter(({ status }) => status !== "deleted");
    const sending = all.filter((photo) => photo.sending !== undefined);
    const arrived = all.filter((photo) => photo.sending === undefined);
    const done = arrived.filter(({ status }) => status === "done");
    const failed = arrived.filter(({ status }) => status === "failed");
    const bad = failed.length + this.refused.length;
    const files = all.length + this.refused.length + this.missing.length;
    const total = this.complete && !this.leaving ? files : Math.max(files, this.chosen);
    const untracked = cannotRead() ? arrived.length : 0; // these are finished when they have arrived
    const over = done.length + untracked + bad;
    return {
      all,
      sending,
      failed,
      bad,
      over,
      total,
      ready: done.filter((photo) => !held(photo)),
      held: done.filter(held),
      untracked,
      work: arrived.length - done.length - untracked - failed.length,
      left: this.#left(over, total - this.missing.length),
    };
  }

  /** The estimated milliseconds until all photos are finished; 0 if unknown. */
  #left(over, total) {
    const ended = over - (this.#began?.over ?? over);
    return ended < MIN_SAMPLES ? 0 : ((Date.now() - this.#began.at) / ended) * (total - over);
  }
}

/** The batch with this id, even one of another browser. */
export function batchOf(id) {
  if (!open.has(id)) open.set(id, new Batch(id, recordOf(id)));
  return open.get(id);
}

/** Create a batch of this many files. */
export function newBatch(chosen) {
  const batch = batchOf(newKey());
  return Object.assign(batch, { at: now(), chosen, complete: true });
}

listen((changed) => {
  for (const photo of changed) open.get(photo.batch)?.photos.add(photo);
});

onStreamBegun(() => {
  for (const batch of open.values()) batch.catchUp();
});
