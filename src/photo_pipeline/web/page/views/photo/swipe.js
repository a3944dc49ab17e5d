// Swipe to the next photo. Scrolling, zooming, and the browser's edge gesture keep working.

import { useRef, useState } from "../../parts/preact.js";

const EDGE = 28; // pixels at both sides that belong to the browser
const FAR = 56; // pixels of a swipe
const STEEP = 2; // how much wider than high it is

const zoomed = () => visualViewport.scale > 1.05;
// In a zoomed page a finger pans: the style sheet then leaves touches to the browser.
visualViewport.addEventListener("resize", () => document.body.classList.toggle("zoomed", zoomed()));

/**
 * Call *turn* with 1 after a swipe towards the next photo, and with -1 after one back, if swipes are *enabled*.
 * Return the pointer `listeners` for an element, and the `style` that lets its picture follow the finger.
 */
export function useSwipes(turn, enabled) {
  const start = useRef(null);
  const [offset, setOffset] = useState(0);

  function end() {
    start.current = null;
    setOffset(0);
  }

  function onPointerDown({ isPrimary, pointerType, clientX: x, clientY: y }) {
    end(); // a second finger zooms
    const isAtEdge = x <= EDGE || x >= innerWidth - EDGE;
    if (enabled && isPrimary && pointerType === "touch" && !isAtEdge && !zoomed()) start.current = { x, y };
  }

  function onPointerMove({ clientX }) {
    if (start.current) setOffset(clientX - start.current.x);
  }

  function onPointerUp({ currentTarget, clientX, clientY }) {
    if (!start.current) return;
    const x = clientX - start.current.x;
    const y = clientY - start.current.y;
    end();
    const forward = getComputedStyle(currentTarget).direction === "rtl" ? x > 0 : x < 0;
    if (Math.abs(x) > FAR && Math.abs(x) > STEEP * Math.abs(y)) turn(forward ? 1 : -1);
  }

  return {
    listeners: { onPointerDown, onPointerMove, onPointerUp, onPointerCancel: end },
    style: { translate: offset ? `${offset}px` : "" },
  };
}
