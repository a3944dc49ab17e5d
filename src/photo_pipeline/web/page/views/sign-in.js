// Signing in: the service exchanges the API key for an HttpOnly cookie.

import { t } from "../parts/text.js";
import { el, go, icon } from "../parts/ui.js";
import { recount } from "../service/counts.js";
import { forgetLists } from "../service/lists.js";
import { readPresets } from "../service/presets.js";
import { may, signIn } from "../service/session.js";
import { reconnect } from "../service/stream.js";
import { resumeUploads } from "../uploads/missing.js";
import { resume } from "../uploads/queue.js";

/** @returns {View} */
export function signInView(query) {
  const field = el("input", {
    id: "key",
    type: "password",
    autocomplete: "current-password",
    required: true,
    "aria-describedby": "key-help",
  });
  const help = el("p", { id: "key-help", role: "status" }, t("frame.keyHelp"));
  const open = el("button", { type: "submit", class: "main" }, t("frame.open"));

  async function submit(event) {
    event.preventDefault();
    open.disabled = true;
    try {
      await signIn(field.value.trim());
      await readPresets().catch(() => {});
      forgetLists();
      reconnect();
      resume();
      if (may("upload")) resumeUploads();
      recount(0);
      const to = query.get("to");
      go(to?.startsWith("#/") && !to.startsWith("#/sign-in") ? to : "#/photos");
    } catch (error) {
      help.className = "wrong";
      help.replaceChildren(
        icon("alert"),
        error.status === 401 ? t("frame.unknownKey") : t("frame.signInFailed", { reason: error.message }),
      );
      field.setAttribute("aria-invalid", "true");
      field.select();
    }
    open.disabled = false;
  }

  const node = el(
    "form",
    { class: "sign-in", onsubmit: submit },
    icon("mark"),
    el("h1", {}, "Photo Pipeline"),
    el("label", { for: "key" }, t("frame.key")),
    field,
    help,
    open,
  );
  return { title: t("frame.signIn"), node, shown: () => field.focus() };
}
