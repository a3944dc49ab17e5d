// Escape, a click on the backdrop and navigation close a dialog. If that would lose unsaved work, they ask first.
//
// Text that the user has typed into a form is unsaved work. A form marks any other work with `data-unsaved`. Outside
// of dialogs, only the forms within `data-keeps-work` count, so that a search box does not.

import { reportKeyNeeded } from "../service/api.js";
import { onLeaving } from "../service/restart.js";
import { openConfirmation } from "./confirmation.js";
import { t } from "./text.js";

const TEXT_FIELDS = ":is(dialog[open], [data-keeps-work]) form :is(textarea, input[type=text])";

/** @returns {HTMLDialogElement[]} The topmost one is the last. */
const openDialogs = () => [...document.querySelectorAll("dialog")].filter(({ open }) => open);

/** @param {ParentNode} scope */
export function hasUnsavedWork(scope) {
  const fields = /** @type {HTMLInputElement[]} */ ([...scope.querySelectorAll(TEXT_FIELDS)]);
  const isTyped = fields.some(({ value, defaultValue }) => value.trim() !== defaultValue.trim());
  return isTyped || Boolean(scope.querySelector("[data-unsaved]"));
}

/** Call *discard*; if *scope* has unsaved work, only after the user has agreed. */
export function confirmDiscard(scope, discard) {
  if (!hasUnsavedWork(scope)) return discard();
  if (document.getElementById("discard-title")?.checkVisibility()) return;
  const question = {
    name: "discard",
    title: t("common.discard.title"),
    help: t("common.discard.help"),
    label: t("common.discard.confirm"),
    cancel: t("common.discard.keep"),
    kind: "risky",
  };
  openConfirmation(question, discard);
}

/**
 * Close *dialog*, and call *send*. If the connection fails or the sign-in has ended, the dialog returns with what the
 * user has typed.
 * @param {HTMLDialogElement} dialog
 * @param {() => Promise<Iterable<import("../service/api.js").ApiError>>} send Resolves to the errors of its requests.
 */
export async function submitDialog(dialog, send) {
  dialog.toggleAttribute("data-sending", hasUnsavedWork(dialog));
  dialog.close();
  const errors = [...(await send())];
  if (!dialog.hasAttribute("data-sending")) return;
  dialog.removeAttribute("data-sending");
  if (errors.some(({ isTemporary }) => isTemporary)) dialog.showModal();
  else dialog.dispatchEvent(new Event("close"));
  if (errors.some(({ status }) => status === 401)) reportKeyNeeded(); // its form must lie above the dialog
}

/** @param {HTMLDialogElement} dialog */
const dismiss = (dialog) => confirmDiscard(dialog, () => dialog.close());

/** Browsers let a page refuse only the first `cancel` event, and may close several dialogs with one Escape. */
function onKeyDown(/** @type {KeyboardEvent} */ event) {
  const dialog = openDialogs().at(-1);
  if (!dialog || event.key !== "Escape" || event.defaultPrevented || event.isComposing) return;
  event.preventDefault();
  event.stopPropagation();
  if (!event.repeat) dismiss(dialog);
}

/** A phone's back gesture cancels a dialog without a key. */
function onCancel(/** @type {Event} */ event) {
  if (!(event.target instanceof HTMLDialogElement) || !event.cancelable) return;
  event.preventDefault();
  dismiss(event.target);
}

/** The backdrop belongs to the dialog's element, and so does its padding. */
function isOnBackdrop(/** @type {MouseEvent} */ { target, clientX: x, clientY: y }) {
  if (!(target instanceof HTMLDialogElement)) return false;
  const { left, top, right, bottom } = target.getBoundingClientRect();
  return x < left || x > right || y < top || y > bottom;
}

let isPressedOnBackdrop = false;

/** A drag that has begun inside is no click on the backdrop, and neither is the second half of a double click. */
function onClick(/** @type {MouseEvent} */ event) {
  const isMeant = isPressedOnBackdrop && isOnBackdrop(event) && event.detail < 2;
  if (isMeant) dismiss(/** @type {HTMLDialogElement} */ (event.target));
}

let isDiscarded = false;

/** A page cannot refuse Back. So it returns to the former URL, and goes back again if the user agrees. */
function onNavigation(/** @type {HashChangeEvent} */ event) {
  if (!event.oldURL) return; // the current view only renders again
  if (isDiscarded || !hasUnsavedWork(document)) {
    isDiscarded = false;
    for (const dialog of openDialogs()) dialog.close();
    return;
  }
  event.stopImmediatePropagation();
  history.pushState(null, "", event.oldURL);
  confirmDiscard(document, () => {
    isDiscarded = true;
    history.back();
  });
}

/** Call this before the router listens to `hashchange`. */
export function guardUnsavedWork() {
  document.addEventListener("keydown", onKeyDown);
  document.addEventListener("cancel", onCancel, true);
  document.addEventListener("pointerdown", (event) => {
    isPressedOnBackdrop = isOnBackdrop(event);
  });
  document.addEventListener("click", onClick);
  addEventListener("hashchange", onNavigation);
  onLeaving((event) => {
    if (hasUnsavedWork(document)) event.preventDefault();
  });
}
