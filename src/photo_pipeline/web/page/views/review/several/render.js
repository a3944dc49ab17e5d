// Renders "Several at once": the grid and the approve button. Also records which photos the moderator has seen.

import { problemNode } from "../../../parts/problem.js";
import { keyName, t } from "../../../parts/text.js";
import { button, el, emptyView, icon, linkButton, renew, update } from "../../../parts/ui.js";
import { isOnScreen, LOOK_MS } from "../onscreen.js";
import { causeFilter, reportList } from "../reports.js";
import { tabs, undoText } from "../tabs.js";
import { isOpen } from "../veil.js";
import { latest } from "../verdicts.js";
import { pictureOf } from "../viewer.js";

const PIXELS = 640;
const EDGES = [0.05, 0.95];
const RETRY_MS = 1000; // a toast that covered a photo may have gone

export class SeveralRenderer {
  node = el("div", { class: "several" });
  #grid = el("ul", { class: "grid", tabindex: "-1" });
  #title = el("h1");
  #status = el("p", { role: "status" });
  #approval;
  #bar;
  #tiles = new WeakMap(); // entry: {node, toggle, image, loaded}
  #timer = 0;
  #state;
  #actions;

  /**
   * @param {import("./state.js").SeveralState} state
   * @param {Record<"approve" | "toggleAside" | "undoDecision", Function>} actions
   */
  constructor(state, actions) {
    this.#state = state;
    this.#actions = actions;
    this.#approval = el("button", { type: "button", class: "main", "data-name": "approve", onclick: actions.approve });
    this.#bar = el("div", { class: "decide-all" }, this.#status, this.#approval);
  }

  draw() {
    const { node } = this;
    const grid = this.#grid;
    const { entries, cause } = this.#state;
    const header = el("header", {}, tabs("several"), causeFilter("#/review/several", ["detection", "report"], cause));
    if (!entries.length) return node.replaceChildren(header, this.#empty());
    for (const entry of entries) if (!this.#tiles.has(entry)) this.#tiles.set(entry, this.#tile(entry));
    // A tile that stays is not moved, because it may have the focus.
    const nodes = entries.map((entry) => this.#tiles.get(entry).node);
    for (const old of [...grid.children]) if (!nodes.includes(old)) old.remove();
    nodes.forEach((one, n) => grid.children[n] !== one && grid.insertBefore(one, grid.children[n] ?? null));
    if (grid.parentNode !== node) {
      const help = el("p", { class: "soft" }, t("review.several.help"));
      node.replaceChildren(header, this.#title, help, grid, this.#bar);
    }
    node.classList.toggle("closed", !isOpen());
    this.markSeenSoon();
    this.drawChoice();
  }

  drawError(error, retry) {
    this.node.replaceChildren(problemNode("review", error, retry));
  }

  /** Show which photos are seen or set aside, and how many the button would approve. */
  drawChoice() {
    const { entries, cause } = this.#state;
    for (const entry of entries) {
      const { node, toggle } = this.#tiles.get(entry);
      node.classList.toggle("seen", entry.seenAt < Infinity);
      toggle.setAttribute("aria-pressed", String(entry.aside));
    }
    this.#title.textContent = t(cause === "report" ? "review.several.reported" : "review.several.title", {
      n: entries.length,
    });
    const n = this.#state.approvable().length;
    const [name, text, key] = isOpen()
      ? ["check", t("review.several.approve", { n }), "A"]
      : ["review", t("review.several.show"), keyName("Space")];
    update(this.#approval, icon(name), text, el("kbd", { "aria-hidden": "true" }, key));
    this.#approval.setAttribute("aria-disabled", String(isOpen() && !n));
    const onclick = this.#actions.undoDecision;
    renew(this.#status, latest() && button(undoText(), { kind: "plain", "data-press": "undo", onclick }));
  }

  /** After a click, Space must scroll instead of pressing the button again. */
  leaveButton(event) {
    if (event?.type === "click" && event.detail) this.#grid.focus({ preventScroll: true });
  }

  /** Restore the focus if it was on the button of the empty view, which is gone. */
  restoreFocus() {
    if (document.activeElement !== document.body) return;
    (this.#status.querySelector("button") ?? this.#grid).focus({ preventScroll: true });
  }

  /** A photo counts as seen once all of it has stood still on the screen for a moment. */
  markSeenSoon(delay = LOOK_MS) {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#markSeen(), delay);
  }

  #markSeen() {
    if (!isOpen() || document.hidden || !this.node.isConnected) return;
    const unseen = this.#state.entries.filter((entry) => this.#tiles.get(entry).loaded && entry.seenAt === Infinity);
    const shown = unseen.filter((entry) => isOnScreen(this.#tiles.get(entry).image, EDGES));
    for (const entry of shown) entry.seenAt = performance.now();
    if (shown.length) this.drawChoice();
    if (shown.length < unseen.length) this.markSeenSoon(RETRY_MS);
  }

  /** @param {import("./state.js").Entry} entry */
  #tile(entry) {
    const { item } = entry;
    const image = el("img", { src: pictureOf(item, PIXELS), alt: item.filename, decoding: "async" });
    const toggle = el(
      "button",
      {
        type: "button",
        "aria-label": t("review.several.takeOut", { name: item.filename }),
        onclick: () => this.#actions.toggleAside(entry),
      },
      image,
      el("span", { class: "mark" }, icon("check"), icon("cross")),
    );
    const tile = { node: el("li", {}, toggle, reportList(item)), toggle, image, loaded: false };
    image.decode().then(
      () => {
        tile.loaded = true;
        this.markSeenSoon();
      },
      () => tile.node.classList.add("broken"),
    );
    return tile;
  }

  #empty() {
    const isReported = this.#state.cause === "report";
    return emptyView(
      "check",
      t(isReported ? "review.several.noReported" : "review.several.nothing"),
      t(isReported ? "review.several.noReportedHelp" : "review.several.nothingHelp"),
      latest()
        ? button(undoText(), { onclick: this.#actions.undoDecision }, "undo")
        : linkButton(t("review.ways.single"), "#/review"),
    );
  }
}
