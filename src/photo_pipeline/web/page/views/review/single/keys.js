// The keyboard shortcuts of the single review. Each returns whether it has handled the key.

const DIGITS = [1, 2, 3, 4, 5, 6, 7, 8, 9];

/**
 * @param {import("./state.js").ReviewState} state
 * @param {import("../../../parts/zoom.js").Zoom} pictureZoom Undefined if no photo is shown.
 * @param {preact.RefObject<{choose(n: number): boolean, toggleBlocklist(): boolean}>} rejectForm The shortcuts of the form for a rejection, while that is open.
 */
export function reviewKeys(state, pictureZoom, rejectForm, actions) {
  const { unveil, approve, approveWithStatement, dismiss, reject, cover, undoDecision, cancel, move } = actions;
  const pan = (x, y) => pictureZoom?.pan(x, y);
  const zoom = ({ key }) => {
    if (state.form || !state.unveiled || !state.shown) return false;
    pictureZoom.keys[key]();
    return true;
  };
  // `key` is the physical arrow, which differs from the direction in right-to-left languages.
  const turn = (by, { key }) => {
    if (pan(key === "ArrowRight" ? 1 : -1, 0)) return true;
    move(by);
    return true;
  };
  return {
    " ": () => !state.unveiled && state.shown && unveil(),
    a: approve,
    s: approveWithStatement,
    d: dismiss,
    r: reject,
    c: cover,
    z: undoDecision,
    k: () => rejectForm.current?.toggleBlocklist(),
    "+": zoom,
    "=": zoom,
    "-": zoom,
    Escape: cancel,
    ArrowRight: (event) => turn(1, event),
    ArrowLeft: (event) => turn(-1, event),
    ArrowDown: () => pan(0, 1),
    ArrowUp: () => pan(0, -1),
    ...Object.fromEntries(DIGITS.map((n) => [n, () => rejectForm.current?.choose(n - 1)])),
  };
}
