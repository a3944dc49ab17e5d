// The single review: one picture at a time, veiled until the moderator asks for it, decided with one key.

import { t } from "../../../parts/text.js";
import { toast } from "../../../parts/ui.js";
import { approveForm } from "../approve-form.js";
import { hasBlocked, hasIgnored, sentences, sideEffects } from "../outcome.js";
import { rejectForm } from "../reject-form.js";
import { reject as rejectPhotos } from "../rejections.js";
import { CAUSES } from "../reports.js";
import { open } from "../veil.js";
import { allSent, decide, isUndoable, latest, undo, withdraw } from "../verdicts.js";
import { onChanges } from "../waiting.js";
import { reviewKeys } from "./keys.js";
import { ReviewRenderer } from "./render.js";
import { ReviewState } from "./state.js";

/** @returns {View} */
export function singleView(query, id) {
  const cause = CAUSES.find((one) => one === query.get("cause")) ?? null;
  const state = new ReviewState(cause, id);
  const actions = { unveil, approve, approveWithStatement, reject, undoDecision, cancel };
  const renderer = new ReviewRenderer(state, actions);
  const { node } = renderer;
  let unconfirmed = []; // the items of an Undo that the API has not confirmed; its message must stay

  async function read() {
    try {
      await state.read(({ changed, stays, gone }) => {
        if (!changed && renderer.isDrawn) return;
        if (gone && !unconfirmed.includes(gone)) toast(t("review.gone", { name: gone.filename }));
        if (!stays || !state.form) renderer.draw(); // else the moderator may be typing a reason
      });
    } catch (error) {
      renderer.drawError(error, read);
    }
  }

  function unveil() {
    open();
    state.unveiled = true;
    renderer.draw();
    renderer.focusPicture();
    return true;
  }

  function approve(event) {
    if (state.form || !renderer.shown) return false;
    if (!state.unveiled) return unveil();
    if (renderer.shown.judged(event)) settle({ verdict: "approve" });
    return true;
  }

  function approveWithStatement(event) {
    if (state.form || !renderer.shown) return false;
    if (!state.unveiled) return unveil();
    if (renderer.shown.judged(event)) openForm(approveForm(settle, cancel), ".approval textarea");
    return true;
  }

  function reject(event) {
    if (state.form || !renderer.shown) return false;
    if (!state.unveiled) return unveil();
    if (!renderer.shown.broken && !renderer.shown.judged(event)) return true;
    openForm(rejectForm(renderer.shown.item, state.reasons, settle, cancel), ".reasons button");
    return true;
  }

  /** Show as much of *form* as fits, and focus the control that *selector* matches. */
  function openForm(form, selector) {
    state.form = form;
    renderer.draw();
    form.node.scrollIntoView({ block: "end" });
    // On a phone, the top matters more: its options must be set before a reason sends the rejection.
    form.node.firstElementChild.scrollIntoView({ block: "nearest" });
    renderer.focus(selector, { preventScroll: true });
    document.activeElement.scrollIntoView({ block: "nearest" });
  }

  /** Send the verdict about the shown photo, and show the next one. */
  async function settle(body) {
    const { item } = renderer.shown;
    const name = item.filename;
    state.remove(item);
    const sent = decide([item], body);
    showResult(sent);
    const action = toastAction(item, body);
    toast(t(body.verdict === "approve" ? "review.done.approved" : "review.done.rejected", { name }), action);
    if (!body.known && !body.copies && !body.preserve_until) return;

    // Only the response says what else has happened.
    const [document] = (await sent) ?? [];
    if (!document || state.items.includes(item)) return; // it was refused or undone
    if (hasIgnored(document, "verdict")) return toast(sideEffects(body, [document]));
    const done = t(hasBlocked(body, document) ? "review.done.keptOut" : "review.done.rejected", { name });
    toast(sentences(done, sideEffects(body, [document])), action);
  }

  /** The action that corrects a mistaken verdict. The toast outlives this view and later decisions. */
  function toastAction(item, { verdict }) {
    if (isUndoable(item)) {
      const run = () => (node.isConnected && latest()?.includes(item) ? undoDecision() : withdraw([item]));
      return { text: t("common.undo"), run };
    }
    return verdict === "approve" ? { text: t("review.rejectAgain"), run: () => rejectAgain(item) } : null;
  }

  function undoDecision(event) {
    if (!latest() || event?.detail > 1) return false; // a double click undoes only one
    const { items, sent } = undo();
    state.restore(items);
    unconfirmed = items;
    sent.then((confirmed) => {
      if (confirmed && unconfirmed === items) unconfirmed = [];
    });
    showResult(sent);
    return true;
  }

  /** Render at once, and correct that if the API does not confirm what was *sent*. */
  async function showResult(sent) {
    renderer.draw();
    renderer.focusPicture();
    const confirmed = await sent;
    if (!confirmed && !state.form) renderer.draw(); // a refused verdict cannot be undone
    if (!confirmed || (!state.items.length && !state.complete)) read();
  }

  /** Leave the zoom, or else the form. */
  function cancel() {
    if (renderer.shown?.zoom.set(false)) return true;
    if (!state.form) return false;
    state.form = null;
    renderer.draw();
    return true;
  }

  read();
  return {
    title: t("review.name"),
    node,
    left: onChanges(
      (one) => state.items.some((item) => item.id === one),
      () => node.isConnected && !state.form && read(),
    ),
    keys: reviewKeys(state, renderer, actions),
  };
}

/** Give an approved *item* its earlier rejection again. */
async function rejectAgain({ id, moderation: { reason, statement } }) {
  await allSent();
  rejectPhotos([{ id }], { verdict: "reject", reason, statement }, new Map());
}
