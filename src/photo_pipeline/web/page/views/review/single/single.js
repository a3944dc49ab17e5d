// The single review: one picture at a time, veiled until the moderator asks for it, decided with one key.

import { useAfterRender, useFocusFallback, useMount, useRedraw } from "../../../parts/hooks.js";
import { useKeys } from "../../../parts/keys.js";
import { h, useLayoutEffect, useMemo, useRef } from "../../../parts/preact.js";
import { problemNode } from "../../../parts/problem.js";
import { t } from "../../../parts/text.js";
import { useTitle } from "../../../parts/title.js";
import { loadingView, toast } from "../../../parts/ui.js";
import { confirmDiscard, hasUnsavedWork } from "../../../parts/unsaved-work.js";
import { isRejected } from "../../../service/photos.js";
import { oneAtATime } from "../../../service/reads.js";
import { dismissedKind, isApprovable, isDismissible, lacksRenditions } from "../choices.js";
import { coverItem, isCoverable } from "../covering.js";
import { hasBlocked, sentences, sideEffects } from "../outcome.js";
import { openRejectDialog } from "../reject-dialog.js";
import { reject as rejectPhotos } from "../rejections.js";
import { CAUSES } from "../reports.js";
import { judgedRevision, lookKey } from "../revisions.js";
import { open } from "../veil.js";
import { allSent, decide, hasIgnored, hasUnseenReports, isUndoable, latest, returnToQueue, undo } from "../verdicts.js";
import { awaitsCover, preload, viewer } from "../viewer.js";
import { onChanges } from "../waiting.js";
import { reviewKeys } from "./keys.js";
import { emptyQueue, Panel } from "./panel.js";
import { ShownPicture } from "./shown-picture.js";
import { ReviewState } from "./state.js";

const CORRECTION_MS = 30_000; // a dismissal has no Undo, so its toast stays longer
const POLL_INTERVAL_MS = 1000; // during the run of a cover; many moderators get no events

/** @param {Route} route */
export function SingleView({ query, id }) {
  const cause = CAUSES.find((one) => one === query.get("cause")) ?? null;
  const redraw = useRedraw();
  const afterRender = useAfterRender();
  const root = useRef(null);
  const shortcuts = useRef(null);
  const state = useMemo(() => new ReviewState(cause, id), []);
  const read = useMemo(() => oneAtATime(readQueue), []);
  const item = state.shown;
  const picture = useMemo(() => item && new ShownPicture(redraw), [item && lookKey(item), state.unveiled]);
  const actions = {
    unveil,
    approve,
    approveWithStatement,
    dismiss,
    reject,
    cover,
    settle,
    undoDecision,
    cancel,
    closeForm,
    move,
  };

  useTitle(t("review.name"));
  useKeys(reviewKeys(state, picture?.zoom, shortcuts, actions));
  useFocusFallback(root, focusPicture);
  useMount(() => {
    read();
    const isListed = (photoId) => state.items.some((one) => one.id === photoId);
    return onChanges(isListed, read);
  });
  useLayoutEffect(() => {
    if (state.next) preload(state.next);
  }, [state.next]);
  useLayoutEffect(() => {
    if (!item || !awaitsCover(item) || state.form) return undefined;
    const timer = setTimeout(read, POLL_INTERVAL_MS);
    return () => clearTimeout(timer);
  });

  async function readQueue() {
    if (!root.current) return;
    try {
      const gone = await state.read();
      if (gone && !state.unconfirmed.includes(gone)) toast(t("review.gone", { name: gone.filename }));
    } catch (error) {
      state.fail(error);
    }
    redraw();
  }

  /** With the focus on the picture, Space and Enter decide nothing. */
  function focusPicture() {
    root.current.querySelector(".picture img, .nothing [tabindex]")?.focus({ preventScroll: true });
  }

  function scrollToPicture() {
    window.scrollTo(0, 0);
    focusPicture();
  }

  function move(by) {
    if (state.form) return;
    state.move(by);
    redraw();
  }

  function unveil() {
    open();
    state.unveiled = true;
    afterRender(scrollToPicture);
    return true;
  }

  function approve(event) {
    if (state.form || !item) return false;
    if (!isApprovable(item)) return dismiss(event);
    if (!state.unveiled) return unveil();
    if (picture.judged(event)) settle({ verdict: "approve" });
    return true;
  }

  function dismiss(event) {
    if (state.form || !item || !isDismissible(item)) return false;
    const hasNothingToShow = picture.broken && lacksRenditions(item);
    if (!state.unveiled && !hasNothingToShow) return unveil();
    if (hasNothingToShow ? event.detail < 2 : picture.judged(event)) settle({ verdict: "dismiss" });
    return true;
  }

  function approveWithStatement(event) {
    if (state.form || !item || !isApprovable(item)) return false;
    if (!state.unveiled) return unveil();
    if (picture.judged(event)) openForm("approve", "textarea");
    return true;
  }

  function reject(event) {
    if (state.form || !item) return false;
    if (!state.unveiled) return unveil();
    if (picture.broken || awaitsCover(item) || picture.judged(event)) openForm("reject", "button");
    return true;
  }

  function cover() {
    if (state.form || !item || !isCoverable(item)) return false;
    if (!state.unveiled) return unveil();
    coverItem(item, (document) => {
      state.startRun(document);
      afterRender(scrollToPicture);
      read();
    });
    return true;
  }

  /** Show as much of the form for *verdict* as fits, and focus its first control that *selector* matches. */
  function openForm(verdict, selector) {
    state.form = { verdict, item };
    afterRender(() => {
      const form = root.current.querySelector("form");
      if (state.keptStatement?.id === item.id) form.elements.statement.value = state.keptStatement.text;
      state.keptStatement = null;
      form.scrollIntoView({ block: "end" });
      // On a phone, the top matters more: its options must be set before a reason sends the rejection.
      form.firstElementChild.scrollIntoView({ block: "nearest" });
      form.querySelector(selector).focus({ preventScroll: true });
      document.activeElement.scrollIntoView({ block: "nearest" });
    });
  }

  /** Send the verdict about the shown photo, and show the next one. */
  async function settle(body) {
    if (state.form?.isSending) return;
    const name = item.filename;
    const sent = decide([item], body);
    if (hasUnsavedWork(root.current) && !(await keepFormUntil(sent))) return;
    state.remove(item);
    showResult(sent);
    const action = toastAction(body);
    toast(doneText(item, body), action);
    if (!body.known && !body.copies && !body.preserve_until) return;

    // Only the response says what else has happened.
    const [document] = (await sent) ?? [];
    if (!document || state.items.includes(item)) return; // it was refused or undone
    if (hasIgnored(document, "verdict")) return toast(sideEffects(body, [document]));
    const done = t(hasBlocked(body, document) ? "review.done.keptOut" : "review.done.rejected", { name });
    toast(sentences(done, sideEffects(body, [document])), action);
  }

  /** Leave the form with its typed text open until the API responds. Resolve to whether it has confirmed the verdict. */
  async function keepFormUntil(sent) {
    const { form } = state;
    form.isSending = true;
    redraw();
    if (await sent) return true;
    form.isSending = false;
    await read();
    // A verdict on a photo that has changed would be refused again.
    if (state.form === form && state.change === "changedDuringForm") closeForm();
    redraw();
    return false;
  }

  /** The action that corrects a mistaken verdict. The toast outlives this view and later decisions. */
  function toastAction({ verdict }) {
    if (isUndoable({ verdict })) {
      const run = () => (root.current && latest()?.includes(item) ? undoDecision() : returnToQueue([item]));
      return { text: t("common.undo"), run };
    }
    if (isRejected(item)) return null;
    return { text: t("review.rejectInstead"), run: () => rejectInstead(item), ms: CORRECTION_MS };
  }

  function undoDecision(event) {
    if (!latest() || event?.detail > 1) return false; // a double click undoes only one
    if (hasUnsavedWork(root.current)) return false;
    const { items, sent } = undo();
    state.restore(items);
    state.unconfirmed = items;
    sent.then((confirmed) => {
      if (confirmed && state.unconfirmed === items) state.unconfirmed = [];
      const hasChanged = (photo, n) => photo.revision > judgedRevision(items[n]) || hasUnseenReports(items[n], photo);
      if (confirmed?.some(hasChanged)) read();
    });
    showResult(sent);
    return true;
  }

  /** Render at once, and correct that if the API does not confirm what was *sent*. */
  async function showResult(sent) {
    afterRender(scrollToPicture);
    const confirmed = await sent;
    if (!confirmed) redraw(); // a refused verdict cannot be undone
    if (!confirmed || (!state.items.length && !state.complete)) read();
  }

  /** Leave the zoom, or else the form. */
  function cancel() {
    if (picture?.zoom.reset()) return true;
    if (!state.form) return false;
    confirmDiscard(root.current, closeForm);
    return true;
  }

  function closeForm() {
    const statement = root.current?.querySelector("[name=statement]");
    if (state.change === "changedDuringForm") state.keptStatement = { id: item.id, text: statement?.value };
    state.form = null;
    redraw();
  }

  function content() {
    if (state.error) return problemNode("review", state.error, read);
    if (!item) return state.isRead ? emptyQueue(cause, undoDecision) : loadingView();
    return [viewer(item, picture, state.unveiled, unveil), h(Panel, { state, picture, actions, shortcuts })];
  }

  return h("div", { ref: root, class: "review", "data-keeps-work": true }, content());
}

/** @param {Api.ReviewItem} item */
function doneText(item, { verdict }) {
  const name = item.filename;
  if (verdict === "dismiss") return t(`review.done.dismissed.${dismissedKind(item)}`, { name, n: item.report_count });
  return t(verdict === "approve" ? "review.done.approved" : "review.done.rejected", { name });
}

/** Ask for a reason, and reject an *item* whose reports were dismissed by mistake. */
async function rejectInstead(/** @type {Api.ReviewItem} */ item) {
  const { id, filename: name } = item;
  await allSent();
  const seen = new Map([[id, item.revision]]);
  openRejectDialog(t("review.rejection.title", { n: 1, name }), item, (body) => rejectPhotos([{ id }], body, seen));
}
