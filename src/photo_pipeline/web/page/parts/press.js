// A click or key press counts only for what was on the screen when it began.

let began = 0;
let keyDown = false;
addEventListener("pointerdown", ({ timeStamp }) => (began = timeStamp), true);
addEventListener(
  "keydown",
  ({ repeat, timeStamp }) => {
    if (!repeat) began = timeStamp;
    keyDown = true;
  },
  true,
);
addEventListener("keyup", () => setTimeout(() => (keyDown = false)), true); // Space clicks after it

/** The time when the press behind a click or a key began. Screen readers click without a press. */
export const pressedAt = ({ type, detail, timeStamp }) => (type === "click" && !detail && !keyDown ? timeStamp : began);

/** Drop the second click of a double click whose first one has closed a dialog: it would hit what lay behind. */
export function ignoreStrayClicks() {
  let hasBegunInDialog = false;
  function onClick(event) {
    const isInDialog = Boolean(event.target.closest("dialog"));
    if (event.detail === 1) hasBegunInDialog = isInDialog;
    if (event.detail < 2 || !hasBegunInDialog || isInDialog) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  }
  addEventListener("click", onClick, true);
}
