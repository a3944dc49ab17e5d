// Zoom and pan pictures with a click, the wheel, keys, a drag and a pinch.

import { h, useLayoutEffect, useState } from "./preact.js";
import { t } from "./text.js";
import { button, classes } from "./ui.js";

const MAX_SCALE = 8;
const STEP = 3; // the factor of a click or a key
const PAN = 0.25; // of the frame, for an arrow key
const WHEEL_PIXELS = 300; // of scrolling, which zoom by a factor of e
const LINE_PIXELS = 30; // for a wheel that reports lines
const MAX_CLICK_PIXELS = 4; // a longer movement is a drag

const clamp = (value, min, max) => Math.min(max, Math.max(min, value));

/** The middle between one or two pointers, and their distance. */
function gripOf(pointers) {
  const [a, b = a] = pointers.values();
  return {
    clientX: (a.clientX + b.clientX) / 2,
    clientY: (a.clientY + b.clientY) / 2,
    spread: Math.max(1, Math.hypot(a.clientX - b.clientX, a.clientY - b.clientY)),
  };
}

/** The distance of a pointer from the middle of *box*, as shares of its size. */
const offsetIn = (box, { clientX, clientY }) => ({
  x: (clientX - box.left) / box.width - 0.5,
  y: (clientY - box.top) / box.height - 0.5,
});

export class Zoom {
  scale = 1;
  middle = { x: 0.5, y: 0.5 }; // the point of the picture in the middle of the frame, from 0 to 1
  /** @type {{current: HTMLElement}} The element that the whole picture fills. An enlarged one fills its `.viewer`. */
  frame = { current: null };
  #pointers = new Map(); // id: the latest event of a finger or of the mouse
  #gesture = null; // how the drag or pinch began
  #hasDragged = false;
  #changed;
  #allowed;
  #step;

  /**
   * @param {() => void} changed
   * @param {{allowed?: () => boolean, step?: number}} options `allowed` is asked before the picture is enlarged.
   */
  constructor(changed, { allowed = () => true, step = STEP } = {}) {
    this.#changed = changed;
    this.#allowed = allowed;
    this.#step = step;
  }

  get on() {
    return this.scale > 1;
  }

  /** The custom properties from which the style sheets place the picture. */
  get style() {
    return { "--zoom": this.scale, "--x": this.middle.x, "--y": this.middle.y };
  }

  /** The shortcuts. Each returns whether it has handled the key, so the arrows are free while nothing is enlarged. */
  keys = {
    "+": () => this.#show(this.scale * this.#step),
    "=": () => this.keys["+"](), // the same key without Shift
    "-": () => this.#show(this.scale / this.#step),
    0: () => this.reset(),
    ArrowLeft: () => this.pan(-1, 0),
    ArrowRight: () => this.pan(1, 0),
    ArrowUp: () => this.pan(0, -1),
    ArrowDown: () => this.pan(0, 1),
  };

  /** The listeners of a frame, except for `toggle`. */
  listeners = {
    onPointerDown: (event) => this.#press(event),
    onPointerMove: (event) => this.#move(event),
    onPointerUp: (event) => this.#lift(event),
    onPointerCancel: (event) => this.#lift(event),
    onWheel: (event) => this.#turnWheel(event),
  };

  /** Show the whole picture. Return whether that is a change. */
  reset() {
    return this.on && this.#show(1);
  }

  /** Enlarge the point of a click, or show the whole picture. */
  toggle(event, scale = this.#step) {
    if (!this.#hasDragged) this.#zoomAt(event, this.on ? 1 : scale);
  }

  /** Move by *x* and *y* steps. Return whether the picture is enlarged. */
  pan(x, y) {
    const step = PAN / this.scale;
    return this.on && this.#show(this.scale, { x: this.middle.x + x * step, y: this.middle.y + y * step });
  }

  /** Bring *point* of an enlarged picture to the middle of the frame. */
  centreOn(point) {
    this.#show(this.scale, point);
  }

  /** Show *point* of the picture at this *offset* from the middle of the frame, as far as its edges allow. */
  #show(wantedScale, point = this.middle, offset = { x: 0, y: 0 }) {
    const scale = clamp(wantedScale, 1, MAX_SCALE);
    const frame = this.frame.current;
    if (!frame || (!this.on && (scale === 1 || !this.#allowed()))) return false;
    const viewer = frame.closest(".viewer") ?? frame;
    const place = (axis, length) => {
      const edge = Math.min(0.5, viewer[length] / frame[length] / scale / 2);
      return clamp(point[axis] - offset[axis] / scale, edge, 1 - edge);
    };
    this.middle = { x: place("x", "clientWidth"), y: place("y", "clientHeight") };
    this.scale = scale;
    this.#changed();
    return true;
  }

  /** The point of the picture at this *offset* from the middle of the frame. */
  #pointAt(offset) {
    return { x: this.middle.x + offset.x / this.scale, y: this.middle.y + offset.y / this.scale };
  }

  /** Zoom, and keep the point below the pointer where it is. */
  #zoomAt(event, scale) {
    const offset = offsetIn(event.currentTarget.getBoundingClientRect(), event);
    this.#show(scale, this.#pointAt(offset), offset);
  }

  #turnWheel(event) {
    // In a narrow window, the picture scrolls with the page. A pinch on a touchpad is a wheel event with Ctrl.
    const canScroll = (event.deltaY >= 0 || scrollY > 0) && !event.target.closest("dialog");
    if (canScroll && !this.on && !event.ctrlKey) return;
    event.preventDefault();
    const pixels = event.deltaY * (event.deltaMode ? LINE_PIXELS : 1);
    this.#zoomAt(event, this.scale * Math.exp(-pixels / WHEEL_PIXELS));
  }

  #press(event) {
    if (event.button) return;
    if (event.isPrimary) this.#pointers.clear(); // a pointer's end is lost if its element was removed
    event.target.setPointerCapture(event.pointerId);
    this.#pointers.set(event.pointerId, event);
    this.#hasDragged = !event.isPrimary;
    this.#beginGesture(event.currentTarget);
  }

  #lift(event) {
    this.#pointers.delete(event.pointerId);
    if (this.#pointers.size) this.#beginGesture(event.currentTarget);
  }

  #beginGesture(frame) {
    const box = frame.getBoundingClientRect();
    const grip = gripOf(this.#pointers);
    this.#gesture = { ...grip, box, scale: this.scale, point: this.#pointAt(offsetIn(box, grip)) };
  }

  #move(event) {
    if (!this.#pointers.has(event.pointerId)) return;
    this.#pointers.set(event.pointerId, event);
    const grip = gripOf(this.#pointers);
    const { box, scale, point, spread, clientX, clientY } = this.#gesture;
    this.#hasDragged ||= Math.hypot(grip.clientX - clientX, grip.clientY - clientY) > MAX_CLICK_PIXELS;
    this.#show(scale * (grip.spread / spread), point, offsetIn(box, grip));
  }
}

/**
 * The frame of a picture in a `.viewer`. The *content* is the image and what marks places on it.
 * @param {Zoom} zoom
 */
export function zoomFrame(zoom, { kind, style, isZoomable = true }, ...content) {
  const onClick = (event) => event.detail < 2 && zoom.toggle(event); // a double click zooms once
  return h(
    "div",
    {
      ref: zoom.frame,
      class: classes("picture", kind, isZoomable && "zoomable", zoom.on && "enlarged"),
      style: { ...style, ...zoom.style },
      ...(isZoomable && { ...zoom.listeners, onClick }),
    },
    h("div", { class: "canvas" }, ...content),
  );
}

/** @param {Zoom} zoom */
export function zoomButton(zoom) {
  const title = t(zoom.on ? "review.whole" : "review.closer");
  const onClick = () => zoom.reset() || zoom.keys["+"]();
  const props = { key: "zoom", kind: "quiet square zoom-button", title, "aria-label": title, onClick };
  return button(null, props, zoom.on ? "zoom-out" : "zoom-in");
}

/**
 * Return *url*, or one of the *sharper* URLs once its picture has loaded. After an error, the earlier picture stays.
 * @param {string[]} sharper The next URL is tried if a picture does not fit. The last is taken in any case.
 * @param {(image: HTMLImageElement) => boolean} fits
 */
export function useSharpest(url, sharper, fits = () => true) {
  const [loaded, setLoaded] = useState(null);
  useLayoutEffect(() => {
    if (!sharper.length) return undefined;
    const untried = [...sharper];
    const image = new Image();
    image.onload = () => {
      if (untried.length && !fits(image)) image.src = untried.shift();
      else setLoaded({ url, image }); // the element keeps the picture in the browser's memory
    };
    image.src = untried.shift();
    return () => {
      image.onload = null;
    };
  }, [url, sharper.join(" ")]);
  return loaded && loaded.url === url ? loaded.image.src : url;
}
