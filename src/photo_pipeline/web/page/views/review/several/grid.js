// The grid of "Several at once", which also records which photos the moderator has seen.

import { useMount } from "../../../parts/hooks.js";
import { h, useLayoutEffect, useRef, useState } from "../../../parts/preact.js";
import { t } from "../../../parts/text.js";
import { classes, icon } from "../../../parts/ui.js";
import { writtenTexts } from "../facts.js";
import { isOnScreen, LOOK_MS } from "../onscreen.js";
import { reportList } from "../reports.js";
import { isOpen } from "../veil.js";
import { pictureOf } from "../viewer.js";

const PIXELS = 640;
const EDGES = [0.05, 0.95];
const RETRY_MS = 1000; // a toast that covered a photo may have gone

const VIEWPORT_EVENTS = ["scroll", "resize", "visibilitychange"];

/**
 * @param {object} props
 * @param {import("./state.js").SeveralState} props.state
 * @param {(entry: import("./state.js").Entry) => void} props.toggleAside
 * @param {() => void} props.seen Called when the moderator has seen more photos.
 */
export function SeveralGrid({ state, toggleAside, seen }) {
  const timer = useRef(0);
  const moved = () => markSeenIn(LOOK_MS);

  useLayoutEffect(moved, [state.entries, isOpen()]);
  useMount(() => {
    for (const name of VIEWPORT_EVENTS) addEventListener(name, moved, { passive: true });
    return () => {
      for (const name of VIEWPORT_EVENTS) removeEventListener(name, moved);
    };
  });

  /** A photo counts as seen once all of it, with its texts, has stood still on the screen for a moment. */
  function markSeenIn(delay) {
    clearTimeout(timer.current);
    timer.current = setTimeout(markSeen, delay);
  }

  function markSeen() {
    if (!isOpen() || document.hidden) return;
    const unseen = state.entries.filter(({ image, seenAt }) => image?.isConnected && seenAt === Infinity);
    const shown = unseen.filter(({ image }) => isOnScreen(image, EDGES) && showsTexts(image.closest("li")));
    for (const entry of shown) entry.seenAt = performance.now();
    if (shown.length) seen();
    if (shown.length < unseen.length) markSeenIn(RETRY_MS);
  }

  const tiles = state.entries.map((entry) => h(OfferedPhoto, { key: entry, entry, toggleAside, loaded: moved }));
  return h("ul", { class: "grid", tabindex: -1 }, tiles);
}

function showsTexts(tile) {
  const texts = tile.querySelector(".user-texts");
  return !texts || isOnScreen(texts);
}

function OfferedPhoto({ entry, toggleAside, loaded }) {
  const { item } = entry;
  const [src] = useState(pictureOf(item, PIXELS));
  const [isBroken, setBroken] = useState(false);
  const image = useRef(null);

  useMount(async () => {
    try {
      await image.current.decode();
      entry.image = image.current;
      loaded();
    } catch {
      setBroken(true);
    }
  });

  const label = t("review.several.takeOut", { name: item.filename });
  return h(
    "li",
    { class: classes(entry.seenAt < Infinity && "seen", isBroken && "broken") },
    h(
      "button",
      { type: "button", "aria-label": label, "aria-pressed": entry.aside, onClick: () => toggleAside(entry) },
      h("img", { ref: image, src, alt: item.filename, decoding: "async" }),
      h("span", { class: "mark" }, icon("check"), icon("cross")),
    ),
    entry.hasChanged && entry.aside && h("p", { class: "changed", role: "alert" }, t("review.several.changed")),
    reportList(item),
    writtenTexts(item),
  );
}
