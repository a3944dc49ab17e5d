// The form for approving a photo with a statement for its owner.

import { t } from "../../parts/text.js";
import { button, el } from "../../parts/ui.js";
import { statementField } from "./reports.js";

/** *settle* gets the request body; *stay* cancels. */
export function approveForm(settle, stay) {
  const statement = statementField();
  statement.input.required = true; // so a double click that opens the form cannot also submit it
  statement.input.rows = 4;
  function onsubmit(event) {
    event.preventDefault();
    settle({ verdict: "approve", statement: statement.input.value.trim() });
  }
  const node = el(
    "form",
    { class: "approval", onsubmit },
    statement.node,
    el(
      "p",
      { class: "row" },
      button(t("review.back"), { onclick: stay }),
      button(t("review.approve"), { type: "submit", kind: "main" }),
    ),
  );
  return { node };
}
