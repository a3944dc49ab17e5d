// The form for rejecting a photo. Each reason has a digit as its shortcut.

import { h, useImperativeHandle, useRef, useState } from "../../parts/preact.js";
import { pressedAt } from "../../parts/press.js";
import { t, textAt } from "../../parts/text.js";
import { button, keyHint } from "../../parts/ui.js";
import { isRejected } from "../../service/photos.js";
import { CopiesLabel } from "./copies.js";
import { chosenPreservation, preservationField } from "./preservation.js";
import { statementField } from "./reports.js";

const MAX_LABEL_LENGTH = 100; // the API's limit

/**
 * @param {object} props
 * @param {{id: string, moderation?: Api.Moderation, preserve_until?: string}} props.photo Null for several photos.
 * @param {string[]} props.configured The reasons of the service. Without any, the form offers the default ones.
 * @param {{current: object}} props.shortcuts Gets the functions `choose` and `toggleBlocklist`.
 * @param {(body: object) => void} props.settle Gets the request body.
 * @param {() => void} props.stay Cancels.
 */
export function RejectForm({ photo, configured, shortcuts, settle, stay }) {
  const reasons = configured.length ? configured : textAt("review.reasons");
  const earlierStatement = photo && isRejected(photo) ? photo.moderation.statement : null;
  const [openedAt] = useState(performance.now());
  const [blocks, setBlocks] = useState(false);
  const form = useRef(null);
  useImperativeHandle(shortcuts, () => ({
    choose: (n) => n < reasons.length && send(reasons[n]),
    toggleBlocklist,
  }));

  function toggleBlocklist() {
    setBlocks(!blocks);
    return true;
  }

  function send(reason) {
    if (!form.current.reportValidity()) return true;
    const { copies, statement } = form.current.elements;
    const body = { verdict: "reject", reason, preserve_until: chosenPreservation(form.current) };
    if (blocks) body.known = (reason ?? t("review.unwanted")).slice(0, MAX_LABEL_LENGTH);
    if (copies?.checked) body.copies = true;
    const written = statement.value.trim();
    if (written || earlierStatement) body.statement = written;
    settle(body);
    return true;
  }

  function onSubmit(event) {
    event.preventDefault();
    send(form.current.elements.reason.value.trim() || null);
  }

  // A double click on "Reject" chooses neither a reason nor an option.
  const isNewPress = (event) => event.detail < 2 && pressedAt(event) > openedAt;
  const option = (...children) =>
    h("label", { class: "choice", onClick: (event) => isNewPress(event) || event.preventDefault() }, children);
  const row = (reason, n) =>
    h(
      "li",
      {},
      h(
        "button",
        { type: "button", onClick: (event) => isNewPress(event) && send(reason) },
        keyHint(n + 1),
        h("span", {}, reason),
      ),
    );
  return h(
    "form",
    { ref: form, class: "reasons", onSubmit },
    // A reason submits the form, so the options come first.
    option(
      h("input", { type: "checkbox", id: "keep-out", checked: blocks, onChange: toggleBlocklist }),
      h("span", {}, h("b", {}, t("review.keepOut")), h("small", {}, t("review.keepOutHelp"))),
      keyHint("K"),
    ),
    photo && option(h("input", { type: "checkbox", name: "copies" }), h(CopiesLabel, { id: photo.id })),
    statementField({ defaultValue: earlierStatement }),
    preservationField(photo?.preserve_until),
    h("h2", {}, t("review.rejectBecause"), h("small", {}, t("review.internal"))),
    h("ul", {}, reasons.map(row)),
    h("label", { class: "unseen", for: "reason" }, t("review.ownWords")),
    h("input", {
      type: "text",
      id: "reason",
      maxlength: 500,
      autocomplete: "off",
      placeholder: t("review.otherReason"),
    }),
    h(
      "p",
      { class: "row" },
      button(t("review.back"), { onClick: stay }),
      h("button", { type: "submit", class: "main" }, t(blocks ? "review.rejectAndKeepOut" : "review.reject")),
    ),
  );
}
