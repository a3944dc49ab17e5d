// The history of a photo: who has changed, reported, judged or deleted it.

import { actorName } from "../../parts/messages.js";
import { t, textAt } from "../../parts/text.js";
import { dayAndTime, el } from "../../parts/ui.js";
import { quote, similarPhotoId, similarPhotoNode, statementNode } from "../review/reports.js";

/** @param {Api.TimelineDocument} entry */
function eventName({ type, revision }) {
  if (revision === 1) return t("photo.history.uploaded");
  return textAt(`photo.history.events.${type.replace("photo.", "")}`);
}

/** @param {Api.TimelineDocument} entry */
function row(entry) {
  const actor = actorName(entry);
  const similarId = entry.type === "photo.reported" && entry.job && similarPhotoId(entry.reason);
  return el(
    "li",
    {},
    el(
      "p",
      {},
      el("b", {}, eventName(entry)),
      actor && ` · ${t("photo.history.by", { actor })}`,
      ` · ${dayAndTime(entry.at)}`,
    ),
    similarId ? similarPhotoNode(similarId) : entry.reason && quote(entry.reason),
    statementNode(entry.statement),
  );
}

/**
 * The timeline without the steps of the workers, the latest entry first.
 * @param {Api.StatusDocument} photo
 */
export function historyNode({ timeline }) {
  const entries = timeline.filter(eventName).reverse();
  return el(
    "details",
    { class: "collapsible history", "data-fold": "history" },
    el("summary", { "data-name": "history" }, el("h2", {}, t("photo.history.title"))),
    el("ul", {}, entries.map(row)),
  );
}
