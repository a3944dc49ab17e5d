// The form for approving a photo with a statement for its owner.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button } from "../../parts/ui.js";
import { statementField } from "./reports.js";

/** *settle* gets the request body; *stay* cancels. */
export function approveForm(settle, stay) {
  function onSubmit(event) {
    event.preventDefault();
    settle({ verdict: "approve", statement: event.currentTarget.elements.statement.value.trim() });
  }
  return h(
    "form",
    { class: "approval", onSubmit },
    statementField({ rows: 4, required: true }), // so a double click that opens the form cannot also submit it
    h(
      "p",
      { class: "row" },
      button(t("review.back"), { onClick: stay }),
      button(t("review.approve"), { type: "submit", kind: "main" }),
    ),
  );
}
