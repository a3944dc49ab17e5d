// Renders the photo view: the bar with its actions, the viewer, and the facts beside it.

import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { setTitle } from "../../parts/title.js";
import { clock, count, day, el, emptyView, focusedIn, icon, linkButton, present, size } from "../../parts/ui.js";
import { now } from "../../service/clock.js";
import { currentList, galleryUrl } from "../../service/lists.js";
import { held, photos } from "../../service/photos.js";
import { may, mayEdit, tokenOwner } from "../../service/session.js";
import { actions } from "./actions.js";
import { credits } from "./credits.js";
import { shows } from "./detection.js";
import { alikeNode } from "./duplicates.js";
import { historyNode } from "./history.js";
import { approved, broken, deleted, preserved, privacy, reported, waiting } from "./notices.js";
import { picture, revealedPicture } from "./picture.js";
import { renditions } from "./renditions.js";
import { replacement } from "./replace.js";
import { similarNode } from "./similar.js";
import { NEWER, OLDER } from "./state.js";
import { plainTexts, textFields } from "./texts.js";
import { timeline } from "./timeline.js";

/** The route of the gallery, with the filters that it had. */
export const backUrl = () => currentList()?.url ?? "#/photos";

const PRESSED_INTERVAL_MS = 50;

/** The `data-fold` names of the open sections, which stay open for the next photo. */
const unfolded = new Set();

export class PhotoRenderer {
  #actions = el("div", { role: "group", "aria-label": t("photo.actions") });
  #back = linkButton(
    t("frame.photos"),
    backUrl(),
    { class: "button quiet back", "aria-label": t("frame.photos") },
    "left",
  );
  viewer = el("div", { class: "viewer" });
  #above = el("div", {}); // the facts above the text fields
  #below = el("div", {});
  #folded = el("div", {});
  #facts = el("div", { class: "facts", id: "about", tabindex: "0", role: "region", "aria-label": t("photo.about") });
  #toolbar = el("div", { class: "toolbar" }, this.#back, this.#actions);
  node = el("article", { class: "photo" }, this.#toolbar, this.viewer, this.#facts);
  #state;
  #remove;
  #texts;

  /**
   * Render what the lists know about the photo, until its status document arrives.
   * @param {import("./state.js").PhotoState} state
   * @param {() => void} remove
   */
  constructor(state, remove) {
    this.#state = state;
    this.#remove = remove;
    this.#texts = mayEdit() ? textFields(state.id, (document) => state.accept(document)) : null;
    if (photos.has(state.id)) {
      this.#above.append(heading(photos.get(state.id)));
      this.#facts.append(this.#above);
    }
    this.drawViewer();
  }

  /** @returns {HTMLElement} The control with this `data-name`, or null. */
  control(name) {
    return this.node.querySelector(`[data-name="${CSS.escape(name)}"]`);
  }

  focus(name) {
    this.control(name)?.focus({ preventScroll: true });
  }

  leave() {
    this.#rememberFolds();
    this.#texts?.save();
  }

  drawError(error) {
    this.node.replaceChildren(
      error.status === 404 ? notFound() : problemNode("photo", error, () => this.#state.read()),
    );
  }

  drawViewer() {
    const state = this.#state;
    const photo = state.document ?? photos.get(state.id);
    const before = this.viewer.querySelector(".picture img");
    const shown = state.isRevealed
      ? revealedPicture(state.document, state.faces, before)
      : photo && picture(photo, state.shownOf(photo), state.faces, before);
    this.#keepingFocus(() =>
      this.viewer.replaceChildren(
        shown ?? el("div", { class: "nothing" }),
        el(
          "div",
          { class: "turns" },
          neighbourLink(state.neighbours[NEWER], "newer", "left"),
          neighbourLink(state.neighbours[OLDER], "older", "right"),
        ),
      ),
    );
  }

  draw() {
    // Replacing a control while it is pressed would lose the click.
    if (this.node.querySelector(":is(a, button, summary):active"))
      return void setTimeout(() => this.node.isConnected && this.draw(), PRESSED_INTERVAL_MS);
    const state = this.#state;
    const photo = state.document;
    if (photo.status === "deleted") return this.#drawDeleted(photo);
    const isBack = !this.#toolbar.parentNode; // after a restore or an error
    const hadFocus = Boolean(focusedIn(this.node));
    if (isBack) this.node.replaceChildren(this.#toolbar, this.viewer, this.#facts);
    setTitle(photo.filename);
    const saved = (document) => state.accept(document);
    this.#rememberFolds();
    this.drawViewer();
    this.#keepingFocus(() => {
      this.#actions.replaceChildren(
        ...actions(state, this.#remove, (edited) => {
          saved(edited);
          this.focus("name"); // the button is hidden during the run
        }),
      );
      fill(
        this.#above,
        heading(photo, saved),
        photo.status === "failed" && broken(photo, state.letter),
        replacement(photo),
        held(photo) && waiting(state),
        approved(photo),
        reported(photo),
        preserved(photo),
      );
      fill(
        this.#below,
        shows(photo, this.node, state),
        privacy(photo),
        !held(photo) && similarNode(state.similar),
        (!held(photo) || may("review")) && alikeNode(state.alike),
      );
      fill(
        this.#folded,
        renditions(photo, state.shownOf(photo), (name) => state.choose(name)),
        timeline(photo),
        !tokenOwner() && historyNode(photo),
      );
      // A node loses the focus when it is detached, so these are attached only once.
      if (!this.#above.parentNode) this.#facts.append(this.#above);
      if (!this.#below.parentNode)
        this.#facts.append(...present([this.#texts?.sections, this.#below, this.#texts?.metadata, this.#folded]));
      this.#restoreFolds();
    });
    this.#texts?.show(photo);
    if (isBack && hadFocus) this.focus("name");
  }

  #drawDeleted(photo) {
    if (tokenOwner() && !this.#state.inTrash) return this.node.replaceChildren(notFound());
    setTitle(photo.filename);
    this.#rememberFolds();
    this.#keepingFocus(() => this.node.replaceChildren(deleted(this.#state)));
    this.#restoreFolds();
  }

  #folds() {
    return this.node.querySelectorAll("details");
  }

  #restoreFolds() {
    for (const fold of this.#folds()) fold.open = unfolded.has(fold.dataset.fold);
  }

  #rememberFolds() {
    for (const { open, dataset } of this.#folds()) unfolded[open ? "add" : "delete"](dataset.fold);
  }

  /** Run *change*, and then focus the control with the same name as the focused one before. */
  #keepingFocus(change) {
    const name = focusedIn(this.node)?.dataset.name;
    change();
    if (name && !focusedIn(this.node)) this.focus(name);
    // A verdict or a new file removes its button. What has changed is at the top.
    if (["reject", "undo", "replace"].includes(name) && !focusedIn(this.node)) this.control("name")?.focus();
  }
}

const fill = (parent, ...children) => parent.replaceChildren(...present(children));

const neighbourLink = (photo, name, iconName) =>
  photo
    ? el(
        "a",
        {
          class: `button quiet turn ${name}`,
          href: `#/photos/${photo.id}`,
          "aria-label": t(`photo.${name}`),
          "data-name": name,
        },
        icon(iconName),
        el("span", {}, t(`photo.${name}Short`)),
      )
    : "";

/**
 * @param {Partial<Omit<Api.StatusDocument, "stages" | "renditions">>} photo
 * @param {(document: Api.StatusDocument) => void} [saved]
 */
function heading(photo, saved) {
  return el(
    "header",
    {},
    el("h1", { tabindex: "-1", "data-name": "name" }, photo.filename),
    el(
      "p",
      {},
      el("span", {}, `${day(photo.created_at, now()).name}, ${clock(photo.created_at)}`),
      el("span", {}, `${count(photo.width)} × ${count(photo.height)}`),
      el("span", {}, size(photo.bytes)),
      photo.origin?.ai && el("span", { title: photo.origin.ai_system ?? photo.origin.source_type }, t("photo.ai")),
    ),
    photo.folder &&
      el("p", {}, linkButton(photo.folder, galleryUrl([{ kind: "folder", value: photo.folder }]), {}, "folder")),
    credits(photo, saved),
    plainTexts(photo),
  );
}

const notFound = () =>
  emptyView("photos", t("photo.gone"), t("photo.goneHelp"), linkButton(t("common.allPhotos"), "#/photos"));
