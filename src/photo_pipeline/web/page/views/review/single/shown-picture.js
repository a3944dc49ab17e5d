// The state of the picture under review: whether it has loaded, and whether the moderator can have seen it.

import { pressedAt } from "../../../parts/press.js";
import { Zoom } from "../../../parts/zoom.js";
import { isOnScreen, LOOK_MS } from "../onscreen.js";

export class ShownPicture {
  broken = false;
  #readyAt = Infinity; // since when it can be judged
  #changed;

  /** @param {() => void} changed */
  constructor(changed) {
    this.#changed = changed;
    this.zoom = new Zoom(changed, { allowed: () => this.#isWhole() });
  }

  get ready() {
    return this.#readyAt < Infinity;
  }

  /** Wait until the *image* element has loaded or failed. */
  async watch(image) {
    try {
      await image.decode();
      this.#allowTimeToLook();
    } catch {
      this.broken = true;
      this.#changed();
    }
  }

  retry() {
    this.broken = false;
    this.#changed();
  }

  /** Whether the press behind *event* began with all of the picture on the screen. */
  judged(event) {
    return this.#isWhole() && pressedAt(event) > this.#readyAt;
  }

  /** Whether the whole picture can be judged now. If it is not on the screen, scroll to it. */
  #isWhole() {
    if (!this.ready) return false;
    if (isOnScreen(this.zoom.frame.current)) return true;
    window.scrollTo(0, 0);
    this.#readyAt = Infinity;
    this.#allowTimeToLook();
    this.#changed();
    return false;
  }

  #allowTimeToLook() {
    setTimeout(() => {
      this.#readyAt = performance.now();
      this.#changed();
    }, LOOK_MS);
  }
}
