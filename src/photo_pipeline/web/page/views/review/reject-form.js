// The form for rejecting a photo. Each reason has a digit as its shortcut.

import { pressedAt } from "../../parts/press.js";
import { t, textAt } from "../../parts/text.js";
import { button, el } from "../../parts/ui.js";
import { isRejected } from "../../service/photos.js";
import { copiesOption } from "./copies.js";
import { preservationField } from "./preservation.js";
import { statementField } from "./reports.js";

const MAX_LABEL_LENGTH = 100; // the API's limit

/**
 * The form with *own* reasons, or the default ones. *settle* gets the request body; *stay* cancels.
 * @param {{id: string, moderation?: Api.Moderation, preserve_until?: string}} photo Null for several photos.
 */
export function rejectForm(photo, own, settle, stay) {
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
  const copies = photo && copiesOption(photo.id);
  const earlierStatement = photo && isRejected(photo) ? photo.moderation.statement : null;
  const statement = statementField(earlierStatement);
  const preservation = preservationField(photo?.preserve_until);
  const submit = el("button", { type: "submit", class: "main" });
  showSubmit();

  function showSubmit() {
    submit.textContent = t(keep.checked ? "review.rejectAndKeepOut" : "review.reject");
  }

  function send(reason) {
    if (!node.reportValidity()) return true;
    const body = { verdict: "reject", reason, preserve_until: preservation.chosen() };
    if (keep.checked) body.known = (reason ?? t("review.unwanted")).slice(0, MAX_LABEL_LENGTH);
    if (copies?.checkbox.checked) body.copies = true;
    const written = statement.input.value.trim();
    if (written || earlierStatement) body.statement = written;
    settle(body);
    return true;
  }

  // A double click on "Reject" chooses neither a reason nor an option.
  const isNewPress = (event) => event.detail < 2 && pressedAt(event) > since;
  const option = (...children) =>
    el("label", { class: "choice", onclick: (event) => isNewPress(event) || event.preventDefault() }, children);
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
    // A reason submits the form, so the options come first.
    option(
      keep,
      el("span", {}, el("b", {}, t("review.keepOut")), el("small", {}, t("review.keepOutHelp"))),
      el("kbd", { "aria-hidden": "true" }, "K"),
    ),
    copies && option(copies.checkbox, copies.label),
    statement.node,
    preservation.node,
    el("h2", {}, t("review.rejectBecause"), el("small", {}, t("review.internal"))),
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
