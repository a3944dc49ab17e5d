// The list of jobs, each with its progress and a link to its photos.

import { useFocusFallback, useLoaded } from "../../parts/hooks.js";
import { keptText, waitingText } from "../../parts/job-notes.js";
import { h, useRef } from "../../parts/preact.js";
import { undoDeletionJob } from "../../parts/restore.js";
import { t } from "../../parts/text.js";
import { button, dayAndTime, duration, icon, listed, toast } from "../../parts/ui.js";
import { undoHidingJob } from "../../parts/visibility.js";
import { post } from "../../service/api.js";
import { parameters } from "../../service/chosen.js";
import { now } from "../../service/clock.js";
import { undoJob } from "../../service/deletion.js";
import { isOver } from "../../service/jobs.js";
import { readItems } from "../../service/pages.js";
import { may, trashMs } from "../../service/session.js";
import { hasLeftTrash } from "../../service/trash.js";
import { readFilters } from "../gallery/terms.js";

export const JOBS_PAGE = 10;
const MAX_UNFINISHED = 200; // the newest ones; the button for earlier jobs reaches the others
const UNDOS = {
  hide: { action: "unhide", term: "hidden_by_job" },
  delete: { action: "restore", term: "deleted_by_job" },
};

/** The newest *limit* jobs and the unfinished ones as `items`, and whether the API `hasMore`. */
export async function readJobs(limit) {
  const [newest, unfinished] = await Promise.all([
    readItems("/jobs", {}, limit),
    readItems("/jobs", { finished: false }, MAX_UNFINISHED),
  ]);
  const byId = new Map([...newest.items, ...unfinished.items].map((job) => [Number(job.id), job]));
  const items = [...byId.values()].sort((a, b) => Number(b.id) - Number(a.id));
  return { items, hasMore: newest.hasMore };
}

/** A section that shows the jobs; *read* is called after a change. */
export function jobsSection({ items: jobs, hasMore }, read, showMore) {
  const change = (job, state) => async () => {
    try {
      if (waits(job) && state === "stopped") await undoJob(job.id);
      else await post(`/jobs/${job.id}`, { state });
    } catch (error) {
      toast(t("operations.jobNotChanged", { reason: error.message }));
    }
    read();
  };
  const emptyings = jobs.filter((job) => job.action === "empty_trash" && isOver(job)).length;
  return h(
    "section",
    { class: "jobs", "aria-labelledby": "jobs", hidden: !jobs.length },
    h("h2", { id: "jobs" }, t("operations.jobs")),
    h(
      "ul",
      {},
      jobs.map((job) => h(JobRow, { key: job.id, job, undoing: undoingJob(job, jobs), emptyings, change })),
    ),
    hasMore && button(t("operations.earlierJobs"), { onClick: showMore }),
  );
}

/** Whether a job has not started yet, so that it can be undone completely. */
const waits = ({ state, begins_at: at }) => state === "running" && Boolean(at) && Date.parse(at) > now();
/** Whether a job has stopped by itself, and needs a decision. */
const gaveUp = ({ state, reason, left }) => state === "stopped" && Boolean(reason) && left > 0;
/** Whether a job has ended, and may have changed photos. Those in the trash count, unless it never began. */
const hasActed = (job) => isOver(job) && (job.done > 0 || (job.in_trash > 0 && !wasCancelled(job)));
const wasCancelled = (job) => Date.parse(job.finished_at) < Date.parse(job.begins_at);
/** Whether a job has ended, and its photos may still be in the trash. */
const hasTrashed = (job) => job.action === "delete" && hasActed(job) && trashMs() > 0 && may("read");

/** The function that undoes a job that has ended, by its id; null if the job cannot be undone. */
function undoOf(job) {
  if (hasTrashed(job)) return undoDeletionJob;
  return job.action === "hide" && hasActed(job) ? undoHidingJob : null;
}

/** The one of *jobs* that undoes all of *job*, or has done so. After failures, Undo can be repeated. */
function undoingJob(job, jobs) {
  const { action, term } = UNDOS[job.action] ?? {};
  const isUndo = (other) => other.action === action && String(other.photos[term]) === job.id;
  const isWhole = (other) => Object.keys(other.photos).length === 1 && other.state !== "stopped" && !other.failed;
  return jobs.find((other) => isUndo(other) && isWhole(other));
}

/** The row takes the focus when a job's end removes its buttons. */
function JobRow({ job, undoing, emptyings, change }) {
  const ref = useRef(null);
  useFocusFallback(ref, () => ref.current.focus({ preventScroll: true }));
  const title = describe(job);
  const over = job.total - job.left;
  const act = (text, state) =>
    button(text, {
      key: state === "stopped" ? "stop" : "pause",
      "aria-label": t("operations.buttonOf", { button: text, job: title }),
      onClick: change(job, state),
    });
  const undoLabel = t("operations.buttonOf", { button: t("common.undo"), job: title });
  const open = !isOver(job);
  const undo = !undoing && undoOf(job);
  return h(
    "li",
    { ref, tabindex: -1, "data-state": job.state },
    h("b", {}, title),
    h("p", {}, origin(job)),
    !waits(job) && h("progress", { max: Math.max(1, job.total), value: job.total ? over : 1, "aria-label": title }),
    h("p", { class: gaveUp(job) ? "alarm" : null }, gaveUp(job) && icon("alert"), progress(job, over), links(job)),
    job.kept > 0 && h("p", {}, keptText(job)),
    undoing && h("p", {}, t(isOver(undoing) ? "operations.undoneBy" : "operations.beingUndoneBy", { id: undoing.id })),
    (open || gaveUp(job)) &&
      h(
        "p",
        { class: "row" },
        waits(job) && act(t("common.undo"), "stopped"),
        !waits(job) &&
          (job.state === "running" ? act(t("operations.pause"), "paused") : act(t("operations.resume"), "running")),
        !waits(job) && open && act(t("operations.stop"), "stopped"),
      ),
    undo && h(UndoRow, { job, label: undoLabel, undo, emptyings }),
  );
}

/** The button that undoes a job. A deletion is checked again whenever more *emptyings* of the trash have ended. */
function UndoRow({ job, label, undo, emptyings }) {
  const isTooLate = useLoaded(() => job.action === "delete" && hasLeftTrash(job), [emptyings]);
  if (isTooLate) return h("p", {}, t("operations.leftTrash"));
  return h(
    "p",
    { class: "row" },
    button(t("common.undo"), { "aria-label": label, onClick: () => undo(job.id) }, "undo"),
  );
}

/**
 * "Job 7 · Created by ada · 24 Dec 2026, 14:05".
 * @param {Api.JobDocument} job
 */
function origin({ id, by, by_owner: byOwner, created_at: at }) {
  const name = byOwner ? t("words.actors.owner") : by;
  const facts = [t("operations.jobNumber", { id }), name && t("operations.createdBy", { name }), dayAndTime(at)];
  return facts.filter(Boolean).join(" · ");
}

/** A job in words: "Reprocess: 412 photos, Preset web, switching to preset small". */
function describe({ action, total, in_trash: inTrash = 0, photos, to }) {
  const { ids, copies_of: _, ...terms } = photos;
  const filters = readFilters(new URLSearchParams(parameters(terms)));
  const words = filters.filter(({ kind }) => kind !== "id").map(({ text }) => text); // `total` counts the ids
  for (const name of ["deleted_from", "deleted_to"])
    if (terms[name]) words.push(t(`trash.terms.${name}`, { time: timeText(String(terms[name])) }));
  if (terms.deleted_by_job) words.push(t("trash.terms.deleted_by_job", { id: String(terms.deleted_by_job) }));
  if (to) words.push(t("operations.nowAs", { preset: to }));
  return t(words.length ? "operations.jobWith" : "operations.job", {
    action: t(`operations.actions.${action}`),
    photos: photosText(total, inTrash),
    terms: words.join(", "),
  });
}

/** "3 photos and 2 photos in the trash". */
function photosText(total, inTrash) {
  const counts = [
    (total > 0 || !inTrash) && t("common.photos", { n: total }),
    inTrash > 0 && t("operations.jobInTrash", { n: inTrash }),
  ];
  return listed(counts.filter(Boolean));
}

/** A time in the user's zone. Days, and times without a zone, are in UTC, and stay as they are. */
const timeText = (value) => (/T.*(Z|[+-]\d\d:\d\d)$/.test(value) && Date.parse(value) ? dayAndTime(value) : value);

/** Links to a job's photos in the gallery, and to the failed ones; after a deletion, to the trash. */
function links(job) {
  const { action, photos, total, failed, left, state } = job;
  const { ids, ...terms } = photos;
  if (action === "reject_copies")
    return [" · ", h("a", { href: `#/photos/${photos.copies_of}` }, t("operations.showRejected"))];
  if (hasTrashed(job) && job.done > 0)
    return [" · ", h("a", { href: `#/trash?deleted_by_job=${job.id}` }, t("trash.open"))];
  if (!total || (action === "delete" && state === "done")) return null;
  // The gallery cannot search by the time of a deletion, and what these jobs have left is in the trash.
  if (["restore", "empty_trash"].includes(action))
    return (failed > 0 || left > 0) && [" · ", h("a", { href: "#/trash" }, t("trash.open"))];
  if (action === "unhide" && terms.hidden_by_job && !failed && !left) return null; // the term finds no photo any more
  const chosen = ids ? [["id", ids.join(",")]] : parameters(terms);
  const to = (more) => `#/photos?${new URLSearchParams([...chosen, ...more])}`;
  return [
    failed > 0 && [" · ", h("a", { href: to([["status", "failed"]]) }, t("operations.jobFailed", { n: failed }))],
    " · ",
    h(
      "a",
      { href: to([]) },
      ids?.length < total ? t("operations.showSome", { n: ids.length }) : t("operations.showPhotos"),
    ),
  ];
}

/** @param {Api.JobDocument} job */
function progress(job, over) {
  if (waits(job))
    return t("operations.beginsIn", { time: duration(Math.max(1000, Date.parse(job.begins_at) - now())) });
  const left = job.state === "running" && job.ends_at ? Date.parse(job.ends_at) - now() : 0;
  const skipped = job.skipped - (job.preserved ?? 0) - (job.kept ?? 0);
  return [
    job.state !== "running" && t(`operations.states.${job.state}`),
    (job.total > 0 || !job.in_trash) && t("operations.progress", { done: over, n: job.total }),
    waitingText(job),
    skipped > 0 && t("operations.nothingToDo", { n: skipped }),
    job.preserved > 0 && t("operations.jobPreserved", { n: job.preserved }),
    job.purges_owed > 0 && t("operations.jobPurges", { n: job.purges_owed }),
    job.search_owed && t("operations.jobSearch"),
    left > 0 && t("operations.left", { time: duration(Math.max(1000, left)) }),
    job.reason ?? job.last_error,
  ]
    .filter(Boolean)
    .join(" · ");
}
