// The form for a rejection in a dialog, for the photo view, the gallery and the log of decisions.

import { singleKeys } from "../../parts/keys.js";
import { createRef, h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { isTyping, openDialog } from "../../parts/ui.js";
import { submitDialog } from "../../parts/unsaved-work.js";
import { RejectForm } from "./reject-form.js";
import { readWaiting } from "./waiting.js";

let reasons = null; // as the service has configured them

/**
 * Ask for the reason of a rejection of *photo* (null for several).
 * @param {(body: object) => Promise<Map<object, any>>} settle Sends the request body; resolves to the errors by photo.
 */
export async function openRejectDialog(title, photo, settle) {
  reasons ??= (await readWaiting(null, null, 1).catch(() => null))?.reasons;
  if (document.querySelector("dialog[open]")) return; // a second click came before the response
  const send = (body) => submitDialog(dialog, async () => (await settle(body)).values());
  const shortcuts = createRef();
  function onKeyDown(event) {
    const { key, target, repeat, altKey, ctrlKey, metaKey } = event;
    if (repeat || altKey || ctrlKey || metaKey || isTyping(target) || !singleKeys()) return;
    if (key === "k") shortcuts.current.toggleBlocklist();
    else if (/^[1-9]$/.test(key)) shortcuts.current.choose(Number(key) - 1);
  }
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "reject-title", "aria-describedby": "reject-help", onKeyDown },
    h("h2", { id: "reject-title" }, title),
    h("p", { id: "reject-help" }, t("review.rejection.help")),
    h(RejectForm, { photo, configured: reasons ?? [], shortcuts, settle: send, stay: () => dialog.close() }),
  );
  dialog.querySelector("button").focus(); // the first reason
}
