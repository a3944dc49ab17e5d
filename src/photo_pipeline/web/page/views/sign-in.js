// Signing in: the service exchanges an API key or a token for an HttpOnly cookie.

import { showTrashLink } from "../parts/frame.js";
import { t } from "../parts/text.js";
import { el, go, icon } from "../parts/ui.js";
import { recount } from "../service/counts.js";
import { forgetLists } from "../service/lists.js";
import { readPresets } from "../service/presets.js";
import { may, signIn, tokenOwner } from "../service/session.js";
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
    const to = query.get("to");
    const next = to?.startsWith("#/") && !to.startsWith("#/sign-in") ? to : "#/photos";
    const before = { owner: tokenOwner(), hasData: may("read") || may("upload") };
    try {
      await signIn(field.value.trim());
      if (before.hasData && before.owner !== tokenOwner()) {
        // The loaded photos and the pending uploads are somebody else's.
        history.replaceState(null, "", next);
        return location.reload();
      }
      await readPresets().catch(() => {});
      forgetLists();
      reconnect();
      resume();
      if (may("upload")) resumeUploads();
      recount(0);
      showTrashLink();
      go(next);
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
