// "Several at once": the moderator sees a grid of harmless-looking photos, sets some aside and approves the rest.

import { pressedAt } from "../../../parts/press.js";
import { t } from "../../../parts/text.js";
import { isOpen, open } from "../veil.js";
import { decide, latest, undo } from "../verdicts.js";
import { onChanges } from "../waiting.js";
import { SeveralRenderer } from "./render.js";
import { SeveralState } from "./state.js";

const VIEWPORT_EVENTS = ["scroll", "resize", "visibilitychange"];

/** @returns {View} */
export function severalView(query) {
  const state = new SeveralState(query.get("cause") === "report" ? "report" : "detection");
  const renderer = new SeveralRenderer(state, { approve, toggleAside, undoDecision });
  const { node } = renderer;

  const read = () =>
    state.read(
      () => renderer.draw(),
      (error) => renderer.drawError(error, read),
    );

  function unveil(event) {
    open();
    renderer.draw();
    renderer.leaveButton(event);
    return true;
  }

  function toggleAside(entry) {
    if (!isOpen()) return unveil();
    entry.aside = !entry.aside;
    renderer.drawChoice();
  }

  function approve(event) {
    if (!state.entries.length) return false;
    if (!isOpen()) return unveil(event);
    const approved = state.approvable(pressedAt(event));
    if (event.detail > 1 || !approved.length) return true;
    state.remove(approved);
    decide(
      approved.map(({ item }) => item),
      { verdict: "approve" },
    );
    renderer.draw();
    window.scrollTo(0, 0);
    renderer.leaveButton(event);
    read();
    return true;
  }

  function undoDecision(event) {
    if (!latest() || event?.detail > 1) return false; // a double click undoes only one
    state.restore(undo().items);
    renderer.draw();
    renderer.restoreFocus();
    window.scrollTo(0, 0);
    read();
    return true;
  }

  read();
  const moved = () => renderer.markSeenSoon();
  for (const name of VIEWPORT_EVENTS) addEventListener(name, moved, { passive: true });
  const unsubscribe = onChanges(
    (id) => state.entries.some(({ item }) => item.id === id),
    () => node.isConnected && read(),
  );
  return {
    title: t("review.name"),
    node,
    left() {
      for (const name of VIEWPORT_EVENTS) removeEventListener(name, moved);
      unsubscribe();
    },
    keys: { " ": () => !isOpen() && unveil(), a: approve, z: undoDecision },
  };
}
