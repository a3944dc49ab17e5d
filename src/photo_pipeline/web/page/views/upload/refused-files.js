// The unusable files of a batch by reason, as a list that can be copied, and the files that were skipped.

import { failure } from "../../parts/messages.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, copy } from "../../parts/ui.js";
import { retryPhotos } from "../../service/failures.js";
import { may } from "../../service/session.js";
import { namesNode, problems } from "../../uploads/messages.js";

export function refusedFilesNode(batch) {
  const { bad, failed } = batch.state;
  const found = problems(batch, { failed });
  const retryable = may("operate") ? failed.filter(({ error }) => failure(error?.code).again) : [];
  const list = () =>
    problems(batch, batch.state)
      .flatMap(({ reason, files }) => files.map(({ name }) => `${name}: ${reason}`))
      .join("\n");
  return [
    h(
      "header",
      {},
      h("h2", {}, t("uploads.unusable", { n: bad })),
      button(t("uploads.copyList"), {
        kind: "plain",
        onClick: () => copy(list(), t("uploads.list")),
      }),
    ),
    h(
      "ul",
      {},
      found.map(({ reason, files }) =>
        h(
          "li",
          {},
          namesNode(
            files.map(({ name }) => name),
            true,
          ),
          `: ${reason}`,
        ),
      ),
    ),
    batch.refused.length > 0 && h("p", { class: "soft" }, t("uploads.onlyHere", { n: batch.refused.length })),
    retryable.length > 0 &&
      button(t("uploads.tryAgain", { n: retryable.length }), { onClick: () => retryPhotos(retryable) }, "again"),
  ];
}

export const skippedFilesNode = ({ skipped }) => [
  h("header", {}, h("h2", {}, t("uploads.skipped", { n: skipped.length }))),
  h("p", {}, namesNode(skipped, true)),
  h("p", { class: "soft" }, t("uploads.skippedHelp")),
];
