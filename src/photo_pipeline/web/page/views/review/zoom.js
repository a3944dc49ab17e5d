const STEP = 0.25; // of the frame, for each press of an arrow

export class Zoom {
  /** @type {{x: number, y: number}} The part that was enlarged, from 0 to 1; null while all is shown. */
  point = null;
  #frame;
  #allowed;
  #changed;

  /**
   * @param {{current: HTMLElement}} frame
   * @param {() => boolean} allowed Whether the moderator has seen all of the picture.
   * @param {() => void} changed
   */
  constructor(frame, allowed, changed) {
    this.#frame = frame;
    this.#allowed = allowed;
    this.#changed = changed;
  }

  get on() {
    return this.point !== null;
  }

  /** Show the part around *point*, or all of the picture. Return whether that is a change. */
  set(on, point = { x: 0.5, y: 0.5 }) {
    if (on === this.on || (on && !this.#allowed())) return false;
    this.point = on ? point : null;
    this.#changed();
    return true;
  }

  scrollTo({ x, y }) {
    const frame = this.#frame.current;
    frame.scrollTo(x * (frame.scrollWidth - frame.clientWidth), y * (frame.scrollHeight - frame.clientHeight));
  }

  /** Scroll by *x* and *y* steps. Return whether the picture is enlarged. */
  move(x, y) {
    const frame = this.#frame.current;
    if (this.on) frame.scrollBy(x * STEP * frame.clientWidth, y * STEP * frame.clientHeight);
    return this.on;
  }

  /** The position of a pointer event in the frame. */
  pointOf({ clientX, clientY }) {
    const { left, top, width, height } = this.#frame.current.getBoundingClientRect();
    return { x: (clientX - left) / width, y: (clientY - top) / height };
  }
}
