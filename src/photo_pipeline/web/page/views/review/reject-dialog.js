// The form for a rejection in a dialog, for the photo view, the gallery and the log of decisions.

import { singleKeys } from "../../parts/keys.js";
import { t } from "../../parts/text.js";
import { el, isTyping, openDialog } from "../../parts/ui.js";
import { rejectForm } from "./reject-form.js";
import { readWaiting } from "./waiting.js";

let reasons = null; // as the service has configured them

/** Ask for the reason of a rejection of *photo* (null for several); *settle* gets the request body. */
export async function openRejectDialog(title, photo, settle) {
  reasons ??= (await readWaiting(null, null, 1).catch(() => null))?.reasons;
  if (document.querySelector("dialog[open]")) return; // a second click came before the response
  const send = (body) => {
    dialog.close();
    settle(body);
  };
  const form = rejectForm(photo, reasons ?? [], send, () => dialog.close());
  function onkeydown(event) {
    const { key, target, repeat, altKey, ctrlKey, metaKey } = event;
    if (repeat || altKey || ctrlKey || metaKey || isTyping(target) || !singleKeys()) return;
    if (key === "k") form.toggleBlocklist();
    else if (/^[1-9]$/.test(key)) form.choose(Number(key) - 1);
  }
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "reject-title", "aria-describedby": "reject-help", onkeydown },
    el("h2", { id: "reject-title" }, title),
    el("p", { id: "reject-help" }, t("review.rejection.help")),
    form.node,
  );
  form.node.querySelector("button").focus(); // the first reason
}
