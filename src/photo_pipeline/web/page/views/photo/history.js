// The history of a photo: who has changed, reported, judged or deleted it.

import { Fold } from "../../parts/fold.js";
import { actorName } from "../../parts/messages.js";
import { h } from "../../parts/preact.js";
import { t, textAt } from "../../parts/text.js";
import { dayAndTime } from "../../parts/ui.js";
import { quote, similarPhotoId, similarPhotoNode, statementNode } from "../review/reports.js";

/** @param {Api.TimelineDocument} entry */
function eventName({ type, revision, is_undo: isUndo }) {
  if (revision === 1) return t("photo.history.uploaded");
  if (isUndo) return t("photo.history.events.undecided");
  return textAt(`photo.history.events.${type.replace("photo.", "")}`);
}

/** @param {Api.TimelineDocument} entry */
function row(entry) {
  const actor = actorName(entry);
  const similarId = entry.type === "photo.reported" && entry.job && similarPhotoId(entry.reason);
  return h(
    "li",
    {},
    h(
      "p",
      {},
      h("b", {}, eventName(entry)),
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
  return h(
    Fold,
    { name: "history", class: "collapsible history" },
    h("summary", {}, h("h2", {}, t("photo.history.title"))),
    h("ul", {}, entries.map(row)),
  );
}
