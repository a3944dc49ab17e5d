// Swipe to the next photo. Scrolling, zooming, and the browser's edge gesture keep working.

const EDGE = 28; // pixels at both sides that belong to the browser
const FAR = 56; // pixels of a swipe
const STEEP = 2; // how much wider than high it is

const zoomed = () => visualViewport.scale > 1.05;
// In a zoomed page a finger pans: the style sheet then leaves touches to the browser.
visualViewport.addEventListener("resize", () => document.body.classList.toggle("zoomed", zoomed()));

/** Call *turn* with 1 after a swipe towards the next photo, and with -1 after one back. */
export function followSwipes(node, turn) {
  let start = null;
  const move = (x) => {
    const picture = node.querySelector(".picture, .nothing");
    if (picture) picture.style.translate = x ? `${x}px` : "";
  };
  const end = () => {
    start = null;
    move(0);
  };
  node.addEventListener("pointerdown", ({ isPrimary, pointerType, clientX: x, clientY: y }) => {
    end(); // a second finger zooms
    if (isPrimary && pointerType === "touch" && x > EDGE && x < innerWidth - EDGE && !zoomed()) start = { x, y };
  });
  node.addEventListener("pointermove", ({ clientX }) => start && move(clientX - start.x));
  node.addEventListener("pointercancel", end);
  node.addEventListener("pointerup", ({ clientX, clientY }) => {
    if (!start) return;
    const [x, y] = [clientX - start.x, clientY - start.y];
    end();
    const forward = getComputedStyle(node).direction === "rtl" ? x > 0 : x < 0;
    if (Math.abs(x) > FAR && Math.abs(x) > STEEP * Math.abs(y)) turn(forward ? 1 : -1);
  });
}
