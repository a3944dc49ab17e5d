// The latest batches of this browser: only it knows the files that never became photos.

import { remember, remembered } from "../parts/storage.js";
import { ownName } from "../service/session.js";

const STORED = "uploads";
const MAX_RECORDS = 50;
const MAX_NAMES = 1000;

/** The latest uploads from here, newest first: {id, at, chosen, refused, skipped, sent, over}. */
export const records = () => remembered(ownName(STORED), []);

export const recordOf = (id) => records().find((record) => record.id === id);

/** Store the current state of a batch. */
export function keepRecord({ id, at, chosen, refused, skipped, sent, over }) {
  const record = {
    id,
    at,
    chosen,
    refused: refused.slice(0, MAX_NAMES),
    skipped: skipped.slice(0, MAX_NAMES),
    sent,
    over,
  };
  const others = records().filter((other) => other.id !== id);
  remember(ownName(STORED), [record, ...others].sort((a, b) => b.at - a.at).slice(0, MAX_RECORDS));
}
