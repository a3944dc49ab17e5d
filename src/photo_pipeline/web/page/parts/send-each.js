// Send one request for each of many photos, and show the progress.

import { ProgressToast } from "./progress-toast.js";
import { t } from "./text.js";

const REQUESTS_AT_ONCE = 4;
const RETRY_MS = 60_000; // for the connection to come back

let running = 0;

export const sendingEach = () => running > 0;

/**
 * Call *send* for each photo, a few at a time. For more than a few, show a progress bar with a *label*, and a button
 * that stops. Resolve to the results, the errors by photo, and the photos that were skipped after a stop.
 */
export async function sendEach(photos, label, send) {
  const left = [...photos];
  const done = [];
  const errors = new Map();
  const skipped = [];
  const stop = () => skipped.push(...left.splice(0));
  const progress = photos.length > REQUESTS_AT_ONCE ? new ProgressToast(label, photos.length, stop) : null;
  progress?.show(0);
  async function work() {
    for (let photo = left.shift(); photo; photo = left.shift()) {
      try {
        done.push(await send(photo));
      } catch (error) {
        errors.set(photo, error);
      }
      progress?.show(done.length + errors.size);
    }
  }
  running += 1;
  await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, work));
  running -= 1;
  progress?.remove();
  return { done, errors, skipped };
}

/** The action of a toast that calls *retry* with the photos whose *errors* are temporary; null without any. */
export function retryAction(errors, retry) {
  const photos = [...errors.keys()].filter((photo) => errors.get(photo).isTemporary);
  return photos.length ? { text: t("common.tryAgain"), run: () => retry(photos), ms: RETRY_MS } : null;
}
