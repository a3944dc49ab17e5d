// The keyboard shortcuts of the single review. Each returns whether it has handled the key.

const DIGITS = [1, 2, 3, 4, 5, 6, 7, 8, 9];

/**
 * @param {import("./state.js").ReviewState} state
 * @param {import("./render.js").ReviewRenderer} renderer
 */
export function reviewKeys(state, renderer, { unveil, approve, approveWithStatement, reject, undoDecision, cancel }) {
  const pan = (x, y) => renderer.shown?.zoom.move(x, y);
  const zoom = (on) => () => {
    if (state.form || !state.unveiled || !renderer.shown) return false;
    renderer.shown.zoom.set(on);
    return true;
  };
  // `key` is the physical arrow, which differs from the direction in right-to-left languages.
  const turn = (by, { key }) => {
    if (pan(key === "ArrowRight" ? 1 : -1, 0)) return true;
    state.move(by);
    renderer.draw();
    return true;
  };
  return {
    " ": () => !state.unveiled && renderer.shown && unveil(),
    a: approve,
    s: approveWithStatement,
    r: reject,
    z: undoDecision,
    k: () => state.form?.toggleBlocklist?.(),
    "+": zoom(true),
    "=": zoom(true), // the same key without Shift
    "-": zoom(false),
    Escape: cancel,
    ArrowRight: (event) => turn(1, event),
    ArrowLeft: (event) => turn(-1, event),
    ArrowDown: () => pan(0, 1),
    ArrowUp: () => pan(0, -1),
    ...Object.fromEntries(DIGITS.map((n) => [n, () => state.form?.choose?.(n - 1)])),
  };
}
