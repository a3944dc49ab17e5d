// The keyboard shortcuts of the photo view. Each returns whether it has handled the key.

import { go } from "../../parts/ui.js";
import { mayEdit } from "../../service/session.js";
import { undoLatestRejection } from "../review/rejections.js";
import { backUrl } from "./neighbours.js";
import { NEWER, OLDER } from "./state.js";

const handled = (action) => () => {
  action();
  return true;
};

/**
 * @param {import("./state.js").PhotoState} state
 * @param {{current: HTMLElement}} root A key presses a button within it, so it works only while that is offered.
 */
export function photoKeys(state, root, { turnTo, remove, editTexts }) {
  /** @returns {HTMLElement} */
  const find = (selector) => root.current.querySelector(selector);
  const press = (name) => handled(() => find(`[data-name=${name}]`)?.click());
  const { zoom } = state;
  // `key` is the physical arrow, which differs from the direction in right-to-left languages.
  const panOrTurn = (which) => (event) => zoom.keys[event.key]() || turnTo(which);
  return {
    ...zoom.keys,
    Escape: handled(() => zoom.reset() || go(backUrl())),
    ArrowLeft: panOrTurn(NEWER),
    ArrowRight: panOrTurn(OLDER),
    f: press("faces"),
    t: handled(editTexts),
    e: press("edit"),
    c: press("cover"),
    h: press("embed"),
    p: press("again"),
    r: press("reject"),
    "ctrl z": undoLatestRejection,
    Delete: () => Boolean(state.document) && state.document.status !== "deleted" && mayEdit() && remove(),
  };
}
