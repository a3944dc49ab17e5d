// The error state of a view.

import { t, textAt } from "./text.js";
import { button, el, icon, linkButton } from "./ui.js";

/** Show that *subject* (photos, photo, queues or review) cannot be read because of *error*. */
export const problemNode = (subject, error, retry) =>
  el(
    "div",
    { class: "empty" },
    icon("alert"),
    el("h2", {}, t(`frame.problems.${error.status === 403 ? "forbidden" : subject}`)),
    el("p", {}, textAt(`frame.problems.${error.code}`) ?? error.message),
    error.code === "missing_scope" && subject.startsWith("photo") && el("p", {}, t("frame.problems.needsRead")),
    el(
      "p",
      { class: "row" },
      error.code === "missing_scope"
        ? linkButton(t("frame.signIn"), "#/sign-in")
        : button(t("common.tryAgain"), { onclick: retry }, "again"),
    ),
    el("p", { class: "fine" }, el("code", {}, error.code)),
  );
