// Zoom into a picture within its frame.

import { t } from "../../parts/text.js";
import { button } from "../../parts/ui.js";

const STEP = 0.25; // of the frame, for each press of an arrow

/** Let a click, a button and keys enlarge *image* in its *frame*, once *allowed* returns that all of it was seen. */
export function zoom(frame, image, largest, allowed) {
  const toggle = button(null, { kind: "quiet square zoom-button", onclick: () => set(!self.on) }, "search");
  const self = { on: false, button: toggle, set, move };
  let sharp = false;
  name();

  function name() {
    const label = t(self.on ? "review.whole" : "review.closer");
    toggle.setAttribute("aria-label", label);
    toggle.title = label;
  }

  /** Show a part of the picture or all of it; *x* and *y* say which part, from 0 to 1. */
  function set(on, x = 0.5, y = 0.5) {
    if (on === self.on || (on && !allowed())) return false;
    self.on = on;
    frame.classList.toggle("enlarged", on);
    if (on) frame.tabIndex = 0;
    else frame.removeAttribute("tabindex");
    name();
    show(x, y);
    if (on && !sharp) sharpen();
    return true;
  }

  function show(x, y) {
    frame.scrollTo(x * (frame.scrollWidth - frame.clientWidth), y * (frame.scrollHeight - frame.clientHeight));
  }

  /** Switch to the largest rendition as soon as it has loaded. */
  function sharpen() {
    sharp = true;
    const large = new Image();
    large.src = largest();
    large.decode().then(
      () => (image.src = large.src),
      () => (sharp = false),
    );
  }

  function move(x, y) {
    if (self.on) frame.scrollBy(x * STEP * frame.clientWidth, y * STEP * frame.clientHeight);
    return self.on;
  }

  const pointerPosition = ({ clientX, clientY }) => {
    const { left, top, width, height } = frame.getBoundingClientRect();
    return [(clientX - left) / width, (clientY - top) / height];
  };
  image.onclick = (event) => {
    if (event.detail < 2 && !frame.classList.contains("veiled")) set(!self.on, ...pointerPosition(event));
  };
  frame.addEventListener("pointermove", (event) => {
    if (self.on && event.pointerType === "mouse") show(...pointerPosition(event));
  });
  return self;
}
