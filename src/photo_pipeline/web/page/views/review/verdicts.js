// The verdicts of this browser. They are sent one after the other, so that an Undo never overtakes its decision.

import { remember, remembered } from "../../parts/storage.js";
import { t } from "../../parts/text.js";
import { toast } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { recount } from "../../service/counts.js";
import { userName } from "../../service/session.js";
import { judgedRevision, recordVerdict } from "./revisions.js";

const STORED = "decided";
const KEPT = 20; // decisions that can be undone after a reload
const LOST = -1;
const STALE = 412;

/** The moderator's name if there are no API keys. */
export const ANONYMOUS = "web page";

let decided = []; // for Undo: the items of each decision
const confirmed = new Map(); // id: {at}, when the API confirmed its verdict; Infinity until then
const revisions = new Map(); // for Undo, by id: the revision of this browser's latest verdict; LOST without a response
let last = Promise.resolve([]);
let unsent = 0;

export const sendingVerdicts = () => unsent > 0;
export const allSent = () => last;

/** The items of a list that was asked for at *moment*, without those that were decided since. */
export const undecided = (items, moment) => items.filter(({ id }) => !(confirmed.get(id)?.at > moment));

/** The items that Undo brings back. */
export const latest = () => decided.at(-1);

/** Whether a verdict can be undone. After a dismissal, Undo would hit an earlier decision. */
export const isUndoable = ({ verdict }) => verdict !== "dismiss";

/** Send the same verdict about each of *items*. Resolve to the responses; null unless the API has confirmed all. */
export function decide(items, body) {
  items.forEach(forget);
  keep(isUndoable(body) ? [...decided, items] : []); // else Undo would hit the decision before
  return send(items, body, true);
}

/** Undo the latest decision. Return its items, and whether the API has confirmed it. */
export function undo() {
  const items = latest();
  return { items, sent: returnToQueue(items) };
}

/** Undo the decisions on *items* of the queue. The toast replaces an earlier one, which may still offer this undo. */
export function returnToQueue(items) {
  toast(t("review.undone.waiting", { n: items.length }));
  return withdraw(items);
}

/** Undo the decisions on *items*. Resolve to the responses; null unless the API has confirmed all. */
export function withdraw(items) {
  items.forEach(forget);
  return send(items, { verdict: "undecided" }, false);
}

/** Stop offering to undo the decision about a photo. */
export function forget({ id }) {
  keep(decided.map((items) => items.filter((item) => item.id !== id)).filter((items) => items.length));
}

function send(items, body, decides) {
  const marks = items.map(({ id }) => {
    const mark = { at: Infinity };
    if (decides) confirmed.set(id, mark);
    else confirmed.delete(id);
    return mark;
  });
  unsent += 1;
  last = last.then(async () => {
    const results = await Promise.all(items.map((item, n) => sendOne(item, body, marks[n])));
    const stale = items.filter((_, n) => results[n].error?.status === STALE);
    if (stale.length)
      toast(t(decides ? "review.stale" : "review.undoStale", { n: stale.length, name: stale[0].filename }));
    unsent -= 1;
    recount();
    return results.some(({ error }) => error) ? null : results.map(({ photo }) => photo);
  });
  return last;
}

/** @returns {Promise<Api.Reviewed>} The photo after a verdict, which applies only to *revision* if given. */
export const postVerdict = (id, body, revision) =>
  // The API records who decides, and knows it if there are keys.
  fetchJson(`/review/${id}`, { method: "POST", body: { ...body, by: userName() ? undefined : ANONYMOUS }, revision });

/** @param {Api.Reviewed} document */
export const hasIgnored = ({ ignored = [] }, name) => ignored.some(({ field }) => field === name);

/** Withdraw a decision, also if reports have come since *revision*: they stay open. */
async function postWithdrawal(id, body, revision) {
  try {
    return await postVerdict(id, body, revision);
  } catch (error) {
    if (error.status !== STALE) throw error;
    const page = await fetchJson(`/review/decisions?id=${id}`, { quiet: true }).catch(() => null);
    const photo = page?.items[0]?.photo;
    // Older reports were reopened by somebody else's undo, which must not be followed by another.
    const decidedAt = Date.parse(photo?.decisions?.at(-1)?.at);
    const added = photo?.reports?.filter(({ at }) => Date.parse(at) >= decidedAt).length;
    if (!added || photo.revision !== revision + added) throw error;
    return postVerdict(id, body, photo.revision);
  }
}

/** Whether the *photo* of a response has open reports that *item* lacks. The next verdict must not close them unseen. */
export const hasUnseenReports = (item, photo) => photo.report_count > (item.report_count ?? 0);

/** Send one verdict, unless somebody else has changed the photo. Resolve to the `photo`, or to an `error`. */
async function sendOne(item, body, mark) {
  const isUndo = body.verdict === "undecided";
  try {
    const photo = isUndo
      ? await postWithdrawal(item.id, body, await decidedRevision(item))
      : await postVerdict(item.id, body, judgedRevision(item));
    if (isUndo) revisions.delete(item.id);
    else revisions.set(item.id, photo.revision);
    if (!hasUnseenReports(item, photo)) recordVerdict(item, photo.revision);
    mark.at = performance.now();
    return { photo };
  } catch (error) {
    mark.at = 0;
    forget(item);
    // After a lost response the verdict may be in force, so Undo must remain possible.
    if (!error.isRefusal) {
      const mayHitEarlierDecision = !isUndo && Boolean(item.moderation?.by);
      if (isUndoable(body) && !mayHitEarlierDecision) keep([...decided, [item]]);
      if (!isUndo) revisions.set(item.id, LOST);
    }
    if (error.status !== STALE) toast(t("review.notConfirmed", { name: item.filename, reason: error.message }));
    return { error };
  }
}

/** The revision of *item* as it was shown, or the later one that this browser's own verdict made. */
async function decidedRevision({ id, revision }) {
  const own = revisions.get(id) === LOST ? (await ownDecisions()).get(id)?.revision : revisions.get(id);
  return Math.max(revision, own ?? 0);
}

/** The photos whose decision in force has this user's name, by id. */
async function ownDecisions() {
  const by = encodeURIComponent(userName() ?? ANONYMOUS);
  const page = await fetchJson(`/review/decisions?limit=200&by=${by}`, { quiet: true });
  return new Map(page.items.map(({ photo }) => [photo.id, photo]));
}

/* After a reload. Others may decide under the same name, so the browser remembers which decisions are its own. */

function keep(groups) {
  decided = groups;
  const ids = groups.slice(-KEPT).map((items) => items.map(({ id }) => id));
  remember(STORED, ids);
}

let recalled = null;

/** Find out once which decisions from before the reload are still in force. */
export const recall = () => (recalled ??= findEarlier());

async function findEarlier() {
  const groups = remembered(STORED, []);
  if (!groups.length) return;
  const inForce = await ownDecisions().catch(() => null);
  if (!inForce) {
    recalled = null; // the next view tries again
    return;
  }
  const since = new Set(decided.flat().map(({ id }) => id));
  const earlier = groups.map((ids) =>
    ids.filter((id) => inForce.has(id) && !since.has(id)).map((id) => inForce.get(id)),
  );
  keep([...earlier.filter((items) => items.length), ...decided]);
}
