// The error state of a view.

import { h } from "./preact.js";
import { t, textAt } from "./text.js";
import { button, icon, linkButton } from "./ui.js";

/** Show that *subject* (photos, photo, queues or review) cannot be read because of *error*. */
export const problemNode = (subject, error, retry) =>
  h(
    "div",
    { key: "problem", class: "empty" },
    icon("alert"),
    h("h2", {}, t(`frame.problems.${error.status === 403 ? "forbidden" : subject}`)),
    h("p", {}, textAt(`frame.problems.${error.code}`) ?? error.message),
    error.code === "missing_scope" && subject.startsWith("photo") && h("p", {}, t("frame.problems.needsRead")),
    h(
      "p",
      { class: "row" },
      error.code === "missing_scope"
        ? linkButton(t("frame.signIn"), "#/sign-in")
        : button(t("common.tryAgain"), { onClick: retry }, "again"),
    ),
    h("p", { class: "fine" }, h("code", {}, error.code)),
  );
