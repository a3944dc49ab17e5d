// Signing in: the service exchanges an API key or a token for an HttpOnly cookie.

import { showTrashLink } from "../parts/frame.js";
import { useMount } from "../parts/hooks.js";
import { h, useRef, useState } from "../parts/preact.js";
import { t } from "../parts/text.js";
import { useTitle } from "../parts/title.js";
import { go, icon, openDialog } from "../parts/ui.js";
import { hasUnsavedWork } from "../parts/unsaved-work.js";
import { recount } from "../service/counts.js";
import { forgetList } from "../service/lists.js";
import { readPresets } from "../service/presets.js";
import { restart } from "../service/restart.js";
import { hasAccess, may, signIn, userId } from "../service/session.js";
import { reconnect } from "../service/stream.js";
import { resumeUploads } from "../uploads/missing.js";
import { resume } from "../uploads/queue.js";

const TOKEN_PREFIX = "phototoken_";
/** @type {[RegExp, Api.Scope][]} Routes, and a scope with which they are of use. */
const SCOPES = [
  [/^#\/(photos|uploads|trash)/, "read"],
  [/^#\/(photos$|uploads)/, "upload"],
  [/^#\/review/, "review"],
  [/^#\/operations/, "operate"],
];

function problemText(error, key) {
  if (error.status !== 401) return t("frame.signInFailed", { reason: error.message });
  return t(key.startsWith(TOKEN_PREFIX) ? "frame.unknownToken" : "frame.unknownKey");
}

/** The route *to*, if the user may use its view; else the first view that the user may use. */
export function routeAfterSignIn(to) {
  const isAllowed = (route) => SCOPES.some(([pattern, scope]) => pattern.test(route) && may(scope));
  return [to, "#/photos", "#/review", "#/operations"].find(isAllowed) ?? "#/photos";
}

export const isAskingForKey = () =>
  location.hash.startsWith("#/sign-in") || Boolean(document.querySelector(".sign-in"));

/** Ask for a key after a 401. Unsaved work stays on the screen, behind a dialog. */
export function askForKey() {
  // Several requests may be refused before the form appears. A dialog that is being sent asks again when it returns.
  if (isAskingForKey() || document.querySelector("dialog[data-sending]")) return;
  if (!hasUnsavedWork(document)) return go(`#/sign-in?to=${encodeURIComponent(location.hash)}`);
  function proceed() {
    dialog.close();
    // The view has missed changes, so it begins anew, unless the work is in the view itself.
    if (!hasUnsavedWork(document.getElementById("content"))) go(location.hash);
  }
  const form = h(SignInForm, { to: location.hash, hasEnded: true, proceed });
  const dialog = openDialog({ class: "ask", "aria-label": t("frame.signIn") }, form);
}

/** @param {Route} route */
export function SignInView({ query }) {
  useTitle(t("frame.signIn"));
  return h(SignInForm, { to: query.get("to"), hasEnded: query.has("to") && hasAccess(), proceed: go });
}

/** *proceed* gets the next route, unless another user signs in, for whom the tab restarts. */
function SignInForm({ to, hasEnded, proceed }) {
  const field = useRef(null);
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState(null);
  useMount(() => field.current.focus());

  function refuse(text) {
    setProblem(text);
    field.current?.select();
  }

  async function onSubmit(event) {
    event.preventDefault();
    setBusy(true);
    const before = { user: userId(), hasData: may("read") || may("upload") || may("review") };
    const key = field.current.value.trim();
    try {
      const isSignedIn = await signIn(key);
      if (!isSignedIn) return refuse(t("frame.visitorKey"));
      const next = routeAfterSignIn(to);
      if (before.hasData && before.user !== userId()) {
        // The loaded photos and the pending uploads are somebody else's.
        history.replaceState(null, "", next);
        return restart();
      }
      await readPresets().catch(() => {});
      forgetList();
      reconnect();
      resume();
      if (may("upload")) resumeUploads();
      recount(0);
      showTrashLink();
      proceed(next);
    } catch (error) {
      refuse(problemText(error, key));
    } finally {
      setBusy(false);
    }
  }

  const help = problem ? [icon("alert"), problem] : t("frame.keyHelp");
  return h(
    "form",
    { class: "sign-in", onSubmit },
    icon("mark"),
    h("h1", {}, hasEnded ? t("frame.signInEnded") : "Photo Pipeline"),
    h("label", { for: "key" }, t("frame.key")),
    h("input", {
      ref: field,
      id: "key",
      type: "password",
      autocomplete: "current-password",
      required: true,
      "aria-describedby": "key-help",
      "aria-invalid": problem ? "true" : null,
    }),
    h("p", { id: "key-help", role: "status", class: problem ? "wrong" : null }, help),
    h("button", { type: "submit", class: "main", disabled: isBusy }, t("frame.open")),
  );
}
