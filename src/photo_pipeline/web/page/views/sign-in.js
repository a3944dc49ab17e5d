// Signing in: the service exchanges an API key or a token for an HttpOnly cookie.

import { showTrashLink } from "../parts/frame.js";
import { useMount } from "../parts/hooks.js";
import { h, useRef, useState } from "../parts/preact.js";
import { t } from "../parts/text.js";
import { useTitle } from "../parts/title.js";
import { go, icon } from "../parts/ui.js";
import { recount } from "../service/counts.js";
import { forgetList } from "../service/lists.js";
import { readPresets } from "../service/presets.js";
import { may, restart, signIn, userId } from "../service/session.js";
import { reconnect } from "../service/stream.js";
import { resumeUploads } from "../uploads/missing.js";
import { resume } from "../uploads/queue.js";

const TOKEN_PREFIX = "phototoken_";

function problemText(error, key) {
  if (error.status !== 401) return t("frame.signInFailed", { reason: error.message });
  return t(key.startsWith(TOKEN_PREFIX) ? "frame.unknownToken" : "frame.unknownKey");
}

export const routeAfterSignIn = (to) => (to?.startsWith("#/") && !to.startsWith("#/sign-in") ? to : "#/photos");

/** @param {Route} route */
export function SignInView({ query }) {
  const field = useRef(null);
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState(null);
  useTitle(t("frame.signIn"));
  useMount(() => field.current.focus());

  function refuse(text) {
    setProblem(text);
    field.current?.select();
  }

  async function onSubmit(event) {
    event.preventDefault();
    setBusy(true);
    const next = routeAfterSignIn(query.get("to"));
    const before = { user: userId(), hasData: may("read") || may("upload") || may("review") };
    const key = field.current.value.trim();
    try {
      const isSignedIn = await signIn(key);
      if (!isSignedIn) return refuse(t("frame.visitorKey"));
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
      go(next);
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
    h("h1", {}, "Photo Pipeline"),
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
