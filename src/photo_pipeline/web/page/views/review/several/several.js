// "Several at once": the moderator sees a grid of harmless-looking photos, sets some aside and approves the rest.
// In a grid of reported photos, the same step dismisses their reports.

import { useAfterRender, useFocusFallback, useMount, useRedraw } from "../../../parts/hooks.js";
import { useKeys } from "../../../parts/keys.js";
import { h, useMemo, useRef } from "../../../parts/preact.js";
import { pressedAt } from "../../../parts/press.js";
import { problemNode } from "../../../parts/problem.js";
import { keyName, t } from "../../../parts/text.js";
import { useTitle } from "../../../parts/title.js";
import { button, classes, emptyView, icon, keyHint, linkButton, loadingView, toast } from "../../../parts/ui.js";
import { oneAtATime } from "../../../service/reads.js";
import { causeFilter } from "../reports.js";
import { tabs, undoText } from "../tabs.js";
import { isOpen, open } from "../veil.js";
import { decide, latest, undo } from "../verdicts.js";
import { onChanges } from "../waiting.js";
import { SeveralGrid } from "./grid.js";
import { SeveralState } from "./state.js";

/** @param {Route} route */
export function SeveralView({ query }) {
  const cause = query.get("cause") === "report" ? "report" : "detection";
  const isReported = cause === "report";
  const state = useMemo(() => new SeveralState(cause), []);
  const redraw = useRedraw();
  const afterRender = useAfterRender();
  const root = useRef(null);
  const read = useMemo(() => oneAtATime(() => state.read().then(redraw)), []);

  useTitle(t("review.name"));
  useKeys({
    " ": () => !isOpen() && unveil(),
    a: approve,
    d: (event) => isReported && approve(event),
    z: undoDecision,
  });
  useFocusFallback(root, focusGrid);
  useMount(() => {
    read();
    const isListed = (id) => state.entries.some(({ item }) => item.id === id);
    return onChanges(isListed, () => root.current && read());
  });

  function focusGrid() {
    root.current.querySelector(".grid")?.focus({ preventScroll: true });
  }

  /** After a click, Space must scroll instead of pressing the button again. */
  function leaveButton(event) {
    if (event?.type === "click" && event.detail) focusGrid();
  }

  function unveil(event) {
    open();
    redraw();
    leaveButton(event);
    return true;
  }

  function toggleAside(entry) {
    if (!isOpen()) return unveil();
    entry.aside = !entry.aside;
    redraw();
  }

  function approve(event) {
    if (!state.entries.length) return false;
    if (!isOpen()) return unveil(event);
    const approved = state.approvable(pressedAt(event));
    if (event.detail > 1 || !approved.length) return true;
    const items = approved.map(({ item }) => item);
    state.remove(approved);
    decide(items, { verdict: isReported ? "dismiss" : "approve" });
    if (isReported) toast(t("review.several.dismissed", { n: items.length }));
    redraw();
    window.scrollTo(0, 0);
    leaveButton(event);
    read();
    return true;
  }

  function undoDecision(event) {
    if (!latest() || event?.detail > 1) return false; // a double click undoes only one
    state.restore(undo().items);
    // The button of the empty view is replaced by the one below the grid.
    afterRender(
      () => event?.type === "click" && root.current.querySelector(".decide-all .plain")?.focus({ preventScroll: true }),
    );
    window.scrollTo(0, 0);
    read();
    return true;
  }

  function content() {
    if (state.error) return problemNode("review", state.error, read);
    if (!state.isRead) return loadingView();
    const filter = causeFilter("#/review/several", ["detection", "report"], cause);
    const header = h("header", {}, tabs("several", cause), filter);
    const n = state.entries.length;
    if (!n) return [header, nothingOffered(cause, undoDecision)];
    return [
      header,
      h("h1", {}, t(isReported ? "review.several.reported" : "review.several.title", { n })),
      h("p", { class: "soft" }, t(isReported ? "review.several.reportedHelp" : "review.several.help")),
      h(SeveralGrid, { state, toggleAside, seen: redraw }),
      h(
        "div",
        { class: "decide-all" },
        h("p", { role: "status" }, latest() && button(undoText(), { kind: "plain", onClick: undoDecision })),
        approveButton(state.approvable().length, isReported, approve),
      ),
    ];
  }

  return h("div", { ref: root, class: classes("several", !isOpen() && "closed") }, content());
}

/** The button that first unveils the photos, and then approves *n* of them or dismisses their reports. */
function approveButton(n, isReported, onClick) {
  const text = t(isReported ? "review.several.dismiss" : "review.several.approve", { n });
  const content = isOpen()
    ? [icon("check"), text, keyHint(isReported ? "D" : "A")]
    : [icon("review"), t("review.several.show"), keyHint(keyName("Space"))];
  return h(
    "button",
    { type: "button", class: "main", "data-name": "approve", "aria-disabled": isOpen() && !n, onClick },
    content,
  );
}

function nothingOffered(cause, undoDecision) {
  const isReported = cause === "report";
  return emptyView(
    "check",
    t(isReported ? "review.several.noReported" : "review.several.nothing"),
    t(isReported ? "review.several.noReportedHelp" : "review.several.nothingHelp"),
    latest() ? button(undoText(), { onClick: undoDecision }, "undo") : linkButton(t("review.ways.single"), "#/review"),
  );
}
