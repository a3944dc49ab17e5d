// Notices about a photo: why it failed, what it is waiting for, its reports, its preservation, which metadata was
// removed, and that it is deleted.

import { Fold } from "../../parts/fold.js";
import { deletedBy, failure, receipt, stageName } from "../../parts/messages.js";
import { h, useState } from "../../parts/preact.js";
import { restoreEach } from "../../parts/restore.js";
import { t, textAt } from "../../parts/text.js";
import { button, dayAndTime, emptyView, icon, linkButton, toast } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { letterOf, retryPhoto } from "../../service/failures.js";
import { awaitsModerator } from "../../service/photos.js";
import { may, mayEdit, tokenOwner } from "../../service/session.js";
import { moderatorName } from "../review/facts.js";
import { sentences } from "../review/outcome.js";
import { openPreserveDialog, originalLink, preservedText } from "../review/preservation.js";
import { confirmRejection, undoRejections } from "../review/rejections.js";
import { quote, reportList, statementNode } from "../review/reports.js";
import { historyNode } from "./history.js";
import { ownerRow } from "./owner.js";

/** The dead letter of a failed photo with its traceback, as far as the caller may see it. */
export async function details(photo) {
  const letter = may("operate") ? await letterOf(photo).catch(() => null) : null;
  return letter && fetchJson(`/dead/${letter.id}`).catch(() => null);
}

/** @param {Api.StatusDocument} photo */
export function broken(photo, letter) {
  const { title, advice, again } = failure(photo.error?.code);
  const slot = photo.stages.find((one) => one.status === "failed");
  const facts = {
    code: photo.error?.code,
    message: photo.error?.message,
    stage: slot && stageName(slot.name),
    tries: slot?.attempts,
    worker: slot?.worker,
    letter: letter?.id,
  };
  const pairs = Object.entries(facts).filter(([, value]) => value !== undefined && value !== null);
  return h(
    "section",
    { class: "notice alarm" },
    h("h2", {}, icon("alert"), title),
    h("p", {}, advice),
    again && may("operate") && h("p", { class: "row" }, h(RetryButton, { key: photo.finished_at, photo })),
    h(
      Fold,
      { name: "error" },
      h("summary", {}, t("photo.details")),
      h(
        "dl",
        {},
        pairs.flatMap(([name, value]) => [h("dt", {}, t(`photo.facts.${name}`)), h("dd", {}, String(value))]),
      ),
      letter?.error.traceback &&
        h("pre", { tabindex: 0, role: "region", "aria-label": t("photo.traceback") }, letter.error.traceback),
    ),
  );
}

function RetryButton({ photo }) {
  const [disabled, setDisabled] = useState(false);
  async function onClick() {
    setDisabled(true);
    try {
      await retryPhoto(photo);
      toast(t("photo.begunAgain", { name: photo.filename }));
    } catch (error) {
      toast(t("photo.notAgain", { name: photo.filename, reason: error.message }));
      setDisabled(false);
    }
  }
  return button(t("common.tryAgain"), { kind: "main", disabled, onClick }, "again");
}

/** @param {import("./state.js").PhotoState} state */
export function waiting(state) {
  const photo = state.document;
  const { verdict, reason, statement, by } = photo.moderation;
  const rejected = by ? (reason ? "rejectedFor" : "rejectedBy") : "rejected"; // owners see neither name nor reason
  const name = { rejected, pending: "pending" }[verdict] ?? "review";
  const { title } = textAt(`photo.held.${name}`);
  return h(
    "section",
    { class: "notice" },
    h("h2", {}, icon("hidden"), title),
    h("p", {}, t(`photo.held.${name}.text`, { by: moderatorName(by), reason })),
    tokenOwner() ? statement && quote(statement) : statementNode(statement),
    awaitsModerator(photo) && !photo.report_count && reviewLink(photo),
    verdict === "rejected" && may("review") && rejectionActions(state),
  );
}

/**
 * The statement that came with an approval.
 * @param {Api.StatusDocument} photo
 */
export const approved = ({ moderation }) =>
  moderation?.verdict === "approved" &&
  moderation.statement &&
  h(
    "section",
    { class: "notice" },
    h("h2", {}, icon("check"), t("photo.approved")),
    tokenOwner() ? quote(moderation.statement) : statementNode(moderation.statement),
  );

const reviewLink = ({ id }) =>
  may("review") && h("p", { class: "row" }, linkButton(t("photo.review"), `#/review/${id}`));

/** @param {import("./state.js").PhotoState} state */
function rejectionActions(state) {
  const photo = state.document;
  const [text, iconName] = state.isRevealed ? [t("photo.hide"), "hidden"] : [t("review.show"), "review"];
  const confirm = () => confirmRejection(photo, (document) => state.accept(document));
  function toggle() {
    state.toggleRevealed();
    window.scrollTo(0, 0); // on a phone, the picture is above the notice
  }
  return h(
    "p",
    { class: "row" },
    button(text, { onClick: toggle }, iconName),
    state.isRevealed && originalLink(photo),
    button(t("review.confirm.open"), { onClick: confirm }),
    undoButton(photo),
  );
}

/** @param {Api.StatusDocument} photo */
export const reported = (photo) =>
  photo.report_count > 0 &&
  h(
    "section",
    { class: "notice" },
    h("h2", {}, icon("alert"), t("review.reports.title")),
    reportList(photo),
    reviewLink(photo),
  );

/** @param {Api.StatusDocument} photo */
export const preserved = ({ preserve_until: until }) =>
  until && h("section", { class: "receipt" }, icon("shield"), h("p", {}, preservedText(until)));

function undoButton(photo) {
  const onClick = ({ detail }) => detail < 2 && undoRejections([photo]); // a double click undoes once
  // With this key, a press that began before another moderator's decision does not undo that decision.
  return button(t("review.rejection.undo"), { key: photo.moderation.at, onClick }, "undo");
}

/**
 * The view of a deleted photo: who has deleted it, whether it is in the trash or preserved, its owner and history.
 * @param {import("./state.js").PhotoState} state
 */
export function deleted(state) {
  const { document: photo, inTrash } = state;
  const until = photo.preserve_until;
  const time = dayAndTime(photo.finished_at);
  const who = deletedBy(photo);
  const texts = [
    inTrash
      ? t("trash.photoHelp", { deleted: time, until: dayAndTime(photo.restorable_until) })
      : t("trash.gone", { time }),
    who && `${who}.`,
    until && preservedText(until),
  ];
  const restore = ({ detail }) => detail < 2 && restoreEach([photo.id]);
  const preserve = () => openPreserveDialog(photo, (document) => state.accept(document));
  const buttons = [
    inTrash && mayEdit() && button(t("trash.restore"), { kind: "main", onClick: restore }, "undo"),
    may("review") && [
      (inTrash || until) && button(t("review.preserve.open"), { onClick: preserve }, "shield"),
      inTrash && photo.report_count > 0 && linkButton(t("photo.review"), `#/review/${photo.id}`),
      until && originalLink(photo),
    ],
    inTrash ? linkButton(t("trash.open"), "#/trash") : linkButton(t("common.allPhotos"), "#/photos"),
  ];
  const record = !tokenOwner() && h("div", { class: "record" }, ownerRow(photo), historyNode(photo));
  return emptyView("trash", photo.filename || t("trash.deletedPhoto"), sentences(...texts), buttons, record);
}

export function privacy(photo) {
  const summary = receipt(photo);
  return (
    summary &&
    h(
      "section",
      { class: `receipt${summary.clean ? "" : " alarm"}` },
      icon(summary.clean ? "shield" : "alert"),
      h("p", {}, summary.text, " ", summary.credit),
    )
  );
}
