// Renders the single review: the viewer, and the panel with the facts and the verdict buttons.

import { problemNode } from "../../../parts/problem.js";
import { t } from "../../../parts/text.js";
import { button, el, emptyView, focusedIn, icon, linkButton } from "../../../parts/ui.js";
import { facts, why } from "../facts.js";
import { CAUSES, causeFilter } from "../reports.js";
import { tabs, undoText } from "../tabs.js";
import { latest } from "../verdicts.js";
import { load, viewer } from "../viewer.js";
import { PAGE } from "../waiting.js";

export class ReviewRenderer {
  node = el("div", { class: "review" });
  /** @type {ReturnType<typeof viewer>} The viewer of the current photo, or null. */
  shown = null;
  isDrawn = false; // false before the first response, and while an error is shown
  #state;
  #actions;

  /**
   * @param {import("./state.js").ReviewState} state
   * @param {Record<"unveil" | "approve" | "approveWithStatement" | "reject" | "undoDecision", (event) => boolean>} actions
   */
  constructor(state, actions) {
    this.#state = state;
    this.#actions = actions;
  }

  draw() {
    const { node } = this;
    const state = this.#state;
    const item = state.current;
    const focused = focusedIn(node)?.dataset.name;
    const isOther = item?.id !== this.shown?.item.id || item?.replaced_at !== this.shown?.item.replaced_at;
    if (isOther) state.form = null;
    if (!item) this.shown = null;
    else if (isOther || state.unveiled !== this.shown.open)
      this.shown = viewer(item, state.unveiled, this.#actions.unveil, (reload) => this.#viewerChanged(reload));
    else this.shown.item = item; // a verdict names the revision that the panel shows
    if (item && this.shown.node.parentNode === node) node.replaceChild(this.#panel(item), node.lastChild);
    else node.replaceChildren(...(item ? [this.shown.node, this.#panel(item)] : [this.#emptyState()]));
    if (focused) this.focus(`[data-name=${focused}]`, { preventScroll: true });
    this.isDrawn = true;
    this.#viewerChanged();
    if (state.next) load(state.next);
  }

  drawError(error, retry) {
    this.shown = this.#state.form = null;
    this.isDrawn = false;
    this.node.replaceChildren(problemNode("review", error, retry));
  }

  focus(selector, options) {
    /** @type {HTMLElement} */ (this.node.querySelector(selector))?.focus(options);
  }

  /** Scroll to the picture and focus it, so that Space and Enter decide nothing. */
  focusPicture() {
    window.scrollTo(0, 0);
    this.shown?.image.focus({ preventScroll: true });
  }

  /** Enable the verdicts that are possible now; *reload* loads the picture again. */
  #viewerChanged(reload) {
    if (reload) {
      this.shown = null;
      this.draw();
    }
    const { ready, broken } = this.shown ?? {};
    for (const one of this.node.querySelectorAll(".decide button")) {
      const possible = !this.#state.unveiled || ready || (broken && one.matches("[data-name=reject]"));
      one.setAttribute("aria-disabled", String(!possible));
    }
  }

  #panel(item) {
    const { complete, items, form } = this.#state;
    const { approve, approveWithStatement, reject, undoDecision } = this.#actions;
    const title = complete ? t("review.waiting", { n: items.length }) : t("review.moreThan", { n: PAGE });
    const choices = [
      el(
        "div",
        { class: "decide" },
        choice("reject", "cross", "R", reject),
        choice("approve", "check", "A", approve, "main"),
        choice("approveWithStatement", "statement", "S", approveWithStatement, "quiet with-statement"),
      ),
      el("p", {}, t("review.effect")),
      latest() && button(undoText(), { kind: "plain", "data-name": "undo", onclick: undoDecision }),
      facts(item),
    ];
    return el(
      "div",
      { class: "desk" },
      tabs("single"),
      this.#filter(),
      el(
        "header",
        {},
        el("h1", {}, title),
        el("p", {}, el("span", {}, item.filename), t("search.withPreset", { name: item.preset })),
      ),
      why(item),
      form ? form.node : choices,
    );
  }

  #emptyState() {
    const action = latest()
      ? button(undoText(), { onclick: this.#actions.undoDecision }, "undo")
      : linkButton(t("common.allPhotos"), "#/photos");
    return el(
      "div",
      { class: "empty-review" },
      tabs("single"),
      this.#filter(),
      emptyView(
        "check",
        t("review.nothing"),
        t(this.#state.cause ? "review.nothingOfCause" : "review.nothingHelp"),
        action,
      ),
    );
  }

  #filter() {
    return causeFilter("#/review", [null, ...CAUSES], this.#state.cause);
  }
}

const choice = (name, iconName, key, onclick, kind) =>
  el(
    "button",
    { type: "button", class: kind, "data-name": name, onclick },
    icon(iconName),
    el("span", {}, t(`review.${name}`)),
    el("kbd", { "aria-hidden": "true" }, key),
  );
