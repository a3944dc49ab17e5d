// Selection gestures: checkboxes, clicks with Shift or Ctrl, and a long press that may continue as a drag.

import { photoAt } from "../grid.js";

const LONG_MS = 450;
const STILL = 10; // pixels: a larger move scrolls

/**
 * Let gestures in *gallery* change the selection.
 * @param {import("./controller.js").SelectionController} controller
 */
export function listenForSelection(gallery, controller) {
  const { selection } = controller;
  const range = (photo) => controller.extend(selection.from ?? photo, photo);
  let press = null; // of a finger: {x, y, timer}
  let dragging = false;
  let over = false; // a long press ends with a click, which is ignored

  gallery.addEventListener("click", (event) => {
    const { target } = event;
    const day = target.closest("header .ring");
    if (over) {
      over = false;
      return event.preventDefault();
    }
    if (day) {
      if (target.matches("input")) controller.flipDay(day.closest(".day").section, target.checked);
      return;
    }
    const photo = photoAt(target);
    const checkbox = target.closest(".ring");
    if (!photo?.id || (checkbox && !target.matches("input"))) return; // the label clicks its box
    const { shiftKey, ctrlKey, metaKey, detail } = event;
    // Enter opens a photo, also while others are selected.
    if (!checkbox && !shiftKey && !ctrlKey && !metaKey && (selection.isEmpty || !detail)) return;
    if (!checkbox) event.preventDefault();
    if (shiftKey) range(photo);
    else controller.flip(photo);
  });
  // Shift with a click would select text.
  gallery.addEventListener("mousedown", (event) => event.shiftKey && event.preventDefault());

  gallery.addEventListener("pointerdown", (event) => {
    const photo = event.pointerType === "mouse" ? null : photoAt(event.target);
    over = false;
    if (!photo?.id || !event.isPrimary) return;
    const begin = () => {
      dragging = over = true;
      navigator.vibrate?.(10);
      controller.hold(photo);
    };
    press = { x: event.clientX, y: event.clientY, timer: setTimeout(begin, LONG_MS) };
  });
  gallery.addEventListener("pointermove", ({ clientX, clientY }) => {
    if (press && !dragging && Math.hypot(clientX - press.x, clientY - press.y) > STILL) end();
  });
  const end = () => {
    clearTimeout(press?.timer);
    press = null;
    dragging = false;
  };
  for (const name of ["pointerup", "pointercancel"]) gallery.addEventListener(name, end);
  // Only this event can keep a finger from scrolling.
  gallery.addEventListener(
    "touchmove",
    (event) => {
      if (!dragging) return;
      event.preventDefault();
      const { clientX, clientY } = event.touches[0];
      const photo = photoAt(document.elementFromPoint(clientX, clientY));
      if (photo?.id) range(photo);
    },
    { passive: false },
  );
  for (const name of ["contextmenu", "dragstart"])
    gallery.addEventListener(name, (event) => press && event.preventDefault());
}
