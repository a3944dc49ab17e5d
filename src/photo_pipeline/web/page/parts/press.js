// The start time of a click or key press: a verdict counts only for what was on the screen by then.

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
