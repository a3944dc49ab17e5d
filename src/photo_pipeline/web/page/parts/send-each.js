// Send one request for each of many photos, and show the progress.

import { t } from "./text.js";
import { button, el } from "./ui.js";

const REQUESTS_AT_ONCE = 4;

let running = 0;

export const sendingEach = () => running > 0;

/**
 * Call *send* for each photo, a few at a time. For more than a few, show a progress bar with a *label*, and a button
 * that stops. Resolve to the results, the errors by photo, and the photos that were skipped after a stop.
 */
export async function sendEach(photos, label, send) {
  const [left, done, errors, skipped] = [[...photos], [], new Map(), []];
  const progress = el("progress", { max: photos.length, value: 0, "aria-label": label });
  const stop = button(t("operations.stop"), { kind: "plain", onclick: () => skipped.push(...left.splice(0)) });
  const node = el("p", { class: "toast work" }, progress, el("span", {}, label), stop);
  if (photos.length > REQUESTS_AT_ONCE) document.getElementById("toast").before(node);
  async function work() {
    for (let photo = left.shift(); photo; photo = left.shift()) {
      try {
        done.push(await send(photo));
      } catch (error) {
        errors.set(photo, error);
      }
      progress.value += 1;
    }
  }
  running += 1;
  await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, work));
  running -= 1;
  node.remove();
  return { done, errors, skipped };
}
