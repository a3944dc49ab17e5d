// The keyboard shortcuts of the photo view. Each returns whether it has handled the key.

import { go } from "../../parts/ui.js";
import { mayEdit } from "../../service/session.js";
import { undoLatestRejection } from "../review/rejections.js";
import { backUrl } from "./render.js";
import { NEWER, OLDER } from "./state.js";

const handled = (action) => () => {
  action();
  return true;
};

/**
 * @param {import("./state.js").PhotoState} state
 * @param {import("./render.js").PhotoRenderer} renderer
 */
export const photoKeys = (state, renderer, { turnTo, remove }) => ({
  Escape: handled(() => go(backUrl())),
  ArrowLeft: () => turnTo(NEWER),
  ArrowRight: () => turnTo(OLDER),
  f: handled(() => renderer.control("faces")?.click()),
  t: handled(() => renderer.focus("alt_text")),
  e: handled(() => renderer.control("edit")?.click()),
  h: handled(() => renderer.control("embed")?.click()),
  p: handled(() => renderer.control("again")?.click()),
  r: handled(() => renderer.control("reject")?.click()),
  "ctrl z": undoLatestRejection,
  Delete: () => Boolean(state.document) && state.document.status !== "deleted" && mayEdit() && remove(),
});
