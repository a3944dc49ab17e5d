// The form for rejecting a photo. Each reason has a digit as its shortcut.

import { pressedAt } from "../../parts/press.js";
import { t, textAt } from "../../parts/text.js";
import { button, el } from "../../parts/ui.js";

const MAX_LABEL_LENGTH = 100; // the API's limit

/** The form with *own* reasons, or the default ones. *settle* gets the request body; *stay* cancels. */
export function rejectForm(own, settle, stay) {
  const reasons = own.length ? own : textAt("review.reasons");
  const since = performance.now();
  const text = el("input", {
    type: "text",
    id: "reason",
    maxlength: "500",
    autocomplete: "off",
    placeholder: t("review.otherReason"),
  });
  const keep = el("input", { type: "checkbox", id: "keep-out", onchange: showSubmit });
  const submit = el("button", { type: "submit", class: "main" });
  showSubmit();

  function showSubmit() {
    submit.textContent = t(keep.checked ? "review.rejectAndKeepOut" : "review.reject");
  }

  function send(reason) {
    const label = (reason ?? t("review.unwanted")).slice(0, MAX_LABEL_LENGTH);
    settle({ verdict: "reject", reason, ...(keep.checked && { known: label }) });
    return true;
  }

  // A double click on "Reject" chooses neither a reason nor the blocklist.
  const isNewPress = (event) => event.detail < 2 && pressedAt(event) > since;
  const row = (reason, n) =>
    el(
      "li",
      {},
      el(
        "button",
        { type: "button", onclick: (event) => isNewPress(event) && send(reason) },
        el("kbd", { "aria-hidden": "true" }, n + 1),
        el("span", {}, reason),
      ),
    );
  const node = el(
    "form",
    {
      class: "reasons",
      onsubmit: (event) => {
        event.preventDefault();
        send(text.value.trim() || null);
      },
    },
    // A reason submits the form, so this option comes first.
    el(
      "label",
      { class: "choice", onclick: (event) => isNewPress(event) || event.preventDefault() },
      keep,
      el("span", {}, el("b", {}, t("review.keepOut")), el("small", {}, t("review.keepOutHelp"))),
      el("kbd", { "aria-hidden": "true" }, "K"),
    ),
    el("h2", {}, t("review.rejectBecause")),
    el("ul", {}, reasons.map(row)),
    el("label", { class: "unseen", for: "reason" }, t("review.ownWords")),
    text,
    el("p", { class: "row" }, button(t("review.back"), { onclick: stay }), submit),
  );
  return {
    node,
    choose: (n) => n < reasons.length && send(reasons[n]),
    toggleBlocklist() {
      keep.checked = !keep.checked;
      showSubmit();
      return true;
    },
  };
}
