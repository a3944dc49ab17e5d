// A verdict counts only for a picture that was on the screen.

/** No moderator judges a picture faster, but the second click of a double click comes sooner. */
export const LOOK_MS = 300;

/** Whether all of *node* is on the screen and uncovered; *across* are the horizontal positions to test. */
export function isOnScreen(node, across = [0.5]) {
  const { left, top, width, height } = node.getBoundingClientRect();
  return across.every((x) =>
    [0.05, 0.95].every((y) => node.contains(document.elementFromPoint(left + width * x, top + height * y))),
  );
}
