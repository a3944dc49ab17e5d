// Notices about a photo: why it failed, what it is waiting for, which metadata was removed, that it is in the trash.

import { failure, receipt, stageName } from "../../parts/messages.js";
import { restoreEach } from "../../parts/restore.js";
import { t, textAt } from "../../parts/text.js";
import { button, dayAndTime, el, emptyView, icon, linkButton, toast } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { letterOf, retryPhoto } from "../../service/failures.js";
import { may, mayEdit } from "../../service/session.js";
import { moderatorName } from "../review/facts.js";
import { undoRejections } from "../review/rejections.js";

/** The dead letter of a failed photo with its traceback, as far as the caller may see it. */
export async function details(photo) {
  const letter = may("operate") ? await letterOf(photo).catch(() => null) : null;
  return letter && fetchJson(`/dead/${letter.id}`).catch(() => null);
}

/** @param {Api.StatusDocument} photo */
export function broken(photo, letter) {
  const { title, advice, again } = failure(photo.error?.code);
  const slot = photo.stages.find((one) => one.status === "failed");
  const retry = async ({ currentTarget }) => {
    currentTarget.disabled = true;
    try {
      await retryPhoto(photo);
      toast(t("photo.begunAgain", { name: photo.filename }));
    } catch (error) {
      toast(t("photo.notAgain", { name: photo.filename, reason: error.message }));
      currentTarget.disabled = false;
    }
  };
  const facts = {
    code: photo.error?.code,
    message: photo.error?.message,
    stage: slot && stageName(slot.name),
    tries: slot?.attempts,
    worker: slot?.worker,
    letter: letter?.id,
  };
  const pairs = Object.entries(facts).filter(([, value]) => value !== undefined && value !== null);
  return el(
    "section",
    { class: "notice alarm" },
    el("h2", {}, icon("alert"), title),
    el("p", {}, advice),
    may("operate") &&
      el(
        "p",
        { class: "row" },
        button(t("common.tryAgain"), { kind: again ? "main" : null, "data-name": "retry", onclick: retry }, "again"),
      ),
    el(
      "details",
      { "data-fold": "error" },
      el("summary", {}, t("photo.details")),
      el(
        "dl",
        {},
        pairs.flatMap(([name, value]) => [el("dt", {}, t(`photo.facts.${name}`)), el("dd", {}, String(value))]),
      ),
      letter?.error.traceback &&
        el("pre", { tabindex: "0", role: "region", "aria-label": t("photo.traceback") }, letter.error.traceback),
    ),
  );
}

/** @param {Api.StatusDocument} photo */
export function waiting(photo) {
  const { verdict, reason, by } = photo.moderation;
  const rejected = by ? (reason ? "rejectedFor" : "rejectedBy") : "rejected"; // owners see only the verdict
  const name = { rejected, pending: "pending" }[verdict] ?? "review";
  const { title } = textAt(`photo.held.${name}`);
  return el(
    "section",
    { class: "notice" },
    el("h2", {}, icon("hidden"), title),
    el("p", {}, t(`photo.held.${name}.text`, { by: moderatorName(by), reason })),
    ["review", "blocked"].includes(verdict) &&
      may("review") &&
      el("p", { class: "row" }, linkButton(t("photo.review"), `#/review/${photo.id}`)),
    verdict === "rejected" && may("review") && el("p", { class: "row" }, undoButton(photo)),
  );
}

function undoButton(photo) {
  const onclick = ({ detail }) => detail < 2 && undoRejections([photo]); // a double click undoes once
  return button(t("review.rejection.undo"), { "data-name": "undo", onclick }, "undo");
}

/** @param {Api.StatusDocument} photo */
export function inTrash(photo) {
  const times = { deleted: dayAndTime(photo.finished_at), until: dayAndTime(photo.restorable_until) };
  const onclick = ({ detail }) => detail < 2 && restoreEach([photo.id]);
  return emptyView("trash", photo.filename, t("trash.photoHelp", times), [
    mayEdit() && button(t("trash.restore"), { kind: "main", "data-name": "restore", onclick }, "undo"),
    linkButton(t("trash.open"), "#/trash"),
  ]);
}

export function privacy(photo) {
  const summary = receipt(photo);
  return (
    summary &&
    el(
      "section",
      { class: `receipt${summary.clean ? "" : " alarm"}` },
      icon(summary.clean ? "shield" : "alert"),
      el("p", {}, summary.text, " ", summary.credit),
    )
  );
}
