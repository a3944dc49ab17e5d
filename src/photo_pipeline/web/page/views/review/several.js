// Several harmless photos at once: take single ones out, approve the rest.

import { pressedAt } from "../../parts/press.js";
import { problemNode } from "../../parts/problem.js";
import { keyName, t } from "../../parts/text.js";
import { button, el, emptyView, icon, linkButton, renew, update } from "../../parts/ui.js";
import { NEW_WATERMARK } from "./facts.js";
import { isOnScreen, LOOK_MS } from "./onscreen.js";
import { tabs, undoText } from "./tabs.js";
import { isOpen, open } from "./veil.js";
import { allSent, decide, latest, recall, undo } from "./verdicts.js";
import { pictureOf } from "./viewer.js";
import { onChanges, readWaiting } from "./waiting.js";

const AT_ONCE = 20;
const PAGES = 10; // read at most, to find harmless ones
const PIXELS = 640;
const EDGES = [0.05, 0.95];
const RETRY_MS = 1000; // a message above a photo may have gone

/** Unsafe, blocklisted, animated and unchecked photos, and new watermarks, must be reviewed one by one. */
const harmless = ({ moderation: { verdict, band, score, reason } }) =>
  verdict === "review" && score !== null && !["block", "ok"].includes(band) && !reason?.startsWith(NEW_WATERMARK);

const takenOut = new Set(); // ids, for this visit

export function severalView() {
  const grid = el("ul", { class: "grid", tabindex: "-1" });
  const title = el("h1");
  const status = el("p", { role: "status" });
  const approval = el("button", { type: "button", class: "main", "data-name": "approve", onclick: approve });
  const bar = el("div", { class: "decide-all" }, status, approval);
  const node = el("div", { class: "several" });
  let tiles = []; // {item, node, image, since: when it had been looked at}
  let reads = 0;

  async function read() {
    reads += 1;
    const number = reads;
    const items = [];
    try {
      await Promise.all([allSent(), recall()]);
      let next = null;
      for (let page = 0; page < PAGES && items.length < AT_ONCE && (next || !page); page += 1) {
        const found = await readWaiting(next);
        items.push(...found.items.filter((item) => harmless(item) && !takenOut.has(item.id)));
        next = found.next;
      }
    } catch (error) {
      if (number === reads) node.replaceChildren(problemNode("review", error, read));
      return;
    }
    if (number === reads) fill(items.slice(0, AT_ONCE));
  }

  /** Show *items*; those that are there stay as they are. */
  function fill(items) {
    tiles = items.map((item) => tiles.find((tile) => tile.item.id === item.id) ?? tileOf(item));
    tiles.forEach((tile, n) => (tile.item = items[n])); // a verdict names the current revision
    draw();
  }

  function draw() {
    if (!tiles.length) return node.replaceChildren(tabs("several"), nothing());
    // What stays is not moved, because it may have the focus.
    const nodes = tiles.map((tile) => tile.node);
    for (const old of [...grid.children]) if (!nodes.includes(old)) old.remove();
    nodes.forEach((one, n) => grid.children[n] !== one && grid.insertBefore(one, grid.children[n] ?? null));
    if (grid.parentNode !== node) node.replaceChildren(tabs("several"), title, help(), grid, bar);
    node.classList.toggle("closed", !isOpen());
    lookSoon();
    count();
  }

  const help = () => el("p", { class: "soft" }, t("review.several.help"));

  const nothing = () =>
    emptyView(
      "check",
      t("review.several.nothing"),
      t("review.several.nothingHelp"),
      latest()
        ? button(undoText(), { onclick: undoDecision }, "undo")
        : linkButton(t("review.ways.single"), "#/review"),
    );

  function tileOf(item) {
    const image = el("img", { src: pictureOf(item, PIXELS), alt: item.filename, decoding: "async" });
    const self = { item, image, since: Infinity, loaded: false, out: false };
    const toggle = el(
      "button",
      {
        type: "button",
        "aria-pressed": "false",
        "aria-label": t("review.several.takeOut", { name: item.filename }),
        onclick: () => take(self),
      },
      image,
      el("span", { class: "mark" }, icon("check"), icon("cross")),
    );
    self.node = el("li", {}, toggle);
    self.toggle = toggle;
    image.decode().then(
      () => {
        self.loaded = true;
        lookSoon();
      },
      () => self.node.classList.add("broken"),
    );
    return self;
  }

  function take(tile) {
    if (!isOpen()) return look();
    tile.out = !tile.out;
    tile.toggle.setAttribute("aria-pressed", tile.out);
    count();
  }

  function look(event) {
    open();
    draw();
    leaveButton(event);
    return true;
  }

  /** After a click, Space is to scroll, and not to press the button again. */
  function leaveButton(event) {
    if (event?.type === "click" && event.detail) grid.focus({ preventScroll: true });
  }

  /* What has stood still on the screen for a moment, completely, has been looked at. */

  let looking = 0;
  function lookSoon() {
    clearTimeout(looking);
    looking = setTimeout(lookNow, LOOK_MS);
  }
  function lookNow() {
    if (!isOpen() || document.hidden || !node.isConnected) return;
    const unseen = tiles.filter((tile) => tile.loaded && tile.since === Infinity);
    const shown = unseen.filter((tile) => isOnScreen(tile.image, EDGES));
    for (const tile of shown) tile.since = performance.now();
    if (shown.length) count();
    if (shown.length < unseen.length) looking = setTimeout(lookNow, RETRY_MS);
  }

  const ready = (moment) => tiles.filter((tile) => !tile.out && tile.since < moment);

  function count() {
    const seen = ready(Infinity);
    for (const tile of tiles) tile.node.classList.toggle("seen", tile.since < Infinity);
    title.textContent = t("review.several.title", { n: tiles.length });
    const [name, text, key] = isOpen()
      ? ["check", t("review.several.approve", { n: seen.length }), "A"]
      : ["review", t("review.several.show"), keyName("Space")];
    update(approval, icon(name), text, el("kbd", { "aria-hidden": "true" }, key));
    approval.setAttribute("aria-disabled", String(isOpen() && !seen.length));
    renew(status, latest() && button(undoText(), { kind: "plain", "data-press": "undo", onclick: undoDecision }));
  }

  function approve(event) {
    if (!tiles.length) return false;
    if (!isOpen()) return look(event);
    const chosen = ready(pressedAt(event));
    if (event.detail > 1 || !chosen.length) return true;
    for (const tile of tiles) if (tile.out) takenOut.add(tile.item.id);
    tiles = tiles.filter((tile) => !tile.out && !chosen.includes(tile));
    decide(
      chosen.map((tile) => tile.item),
      { verdict: "approve" },
    );
    draw();
    window.scrollTo(0, 0);
    leaveButton(event);
    read();
    return true;
  }

  function undoDecision(event) {
    if (!latest() || event?.detail > 1) return false;
    const { items } = undo();
    const ids = items.map((item) => item.id);
    ids.forEach((id) => takenOut.delete(id));
    const others = tiles.map((tile) => tile.item).filter((item) => !ids.includes(item.id));
    fill([...items.filter(harmless), ...others].slice(0, AT_ONCE));
    // The button of the empty view is gone.
    if (document.activeElement === document.body)
      (status.querySelector("button") ?? grid).focus({ preventScroll: true });
    window.scrollTo(0, 0);
    read();
    return true;
  }

  read();
  const events = ["scroll", "resize", "visibilitychange"];
  events.forEach((name) => addEventListener(name, lookSoon, { passive: true }));
  const ended = onChanges(
    (id) => tiles.some((tile) => tile.item.id === id),
    () => node.isConnected && read(),
  );
  return {
    title: t("review.name"),
    node,
    left() {
      events.forEach((name) => removeEventListener(name, lookSoon));
      ended();
    },
    keys: { " ": () => !isOpen() && look(), a: approve, z: undoDecision },
  };
}
