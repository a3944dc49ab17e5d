// Messages for the API's error codes, stage names, actors and receipts.

import { t, textAt } from "./text.js";
import { listed, size } from "./ui.js";

/** Failures whose cause is the uploaded file, as in domain/messages/dead_letters/attention.py. */
export const DAMAGED_UPLOAD_CODES = ["unreadable_image", "too_many_pixels"];

/** The title and advice for a failure, and whether a retry can help. */
export const failure = (code) => ({
  ...(textAt(`words.failures.${code}`) ?? textAt("words.failures.other")),
  again: !DAMAGED_UPLOAD_CODES.includes(code),
});

/** The API's details of a refusal name the limit and its value. */
const QUOTA = /(max_photos|max_bytes) (?:is|of) (\d+)/;
const FULL_TRASH = "empty the trash first";
const DAILY_LIMIT = /limit of (\d+)/;

/** The translation of an API error code, else the English *detail*. */
export function reason(code, detail) {
  const quota = code === "quota_exceeded" && detail?.match(QUOTA);
  if (quota) return quotaReason(quota[1], Number(quota[2]), detail.startsWith(FULL_TRASH));
  const daily = code === "daily_limit" && detail?.match(DAILY_LIMIT);
  if (daily) return t("words.limits.daily", { n: Number(daily[1]) });
  return textAt(`words.reasons.${code}`) ?? detail ?? t("words.reasons.other");
}

function quotaReason(name, value, isTrashFull) {
  const quota = name === "max_photos" ? t("common.photos", { n: value }) : size(value);
  return t(isTrashFull ? "words.limits.trash" : "words.limits.quota", { quota });
}

export const tooLarge = (limit) =>
  t("words.tooLarge", { limit: limit % 2 ** 20 ? `${limit} bytes` : `${limit / 2 ** 20} MiB` });

export function stageName(name) {
  const own = name.replace("processed_images.", "");
  return textAt(`words.stages.${own}`) ?? own.charAt(0).toUpperCase() + own.slice(1);
}

/**
 * Who has made a change: a key or a person, the photo's owner, or a job. Undefined without access control.
 * @param {Api.TimelineDocument} entry
 */
export function actorName({ by, by_owner: byOwner, job }) {
  const name = byOwner ? t("words.actors.owner") : by;
  if (!job) return name;
  return name ? t("words.actors.jobOf", { job, name }) : t("words.actors.job", { job });
}

/**
 * "Deleted by its owner"; undefined if nobody is named.
 * @param {Api.StatusDocument} photo
 */
export function deletedBy({ timeline }) {
  const deletion = timeline.findLast(({ type }) => type === "photo.deleted");
  const actor = deletion && actorName(deletion);
  return actor && t("trash.deletedBy", { actor });
}

/** Summarise the privacy receipts of a photo's renditions in one or two sentences. */
export function receipt(photo) {
  const receipts = photo.renditions.map((rendition) => rendition.receipt?.privacy).filter(Boolean);
  if (!receipts.length) return null;
  const found = receipts.filter((one) => Object.keys(one.found).length).length;
  const names = textAt("words.removed"); // the most sensitive come first
  const order = Object.keys(names);
  const rank = (name) => (order.includes(name) ? order.indexOf(name) : order.length);
  const removed = [...new Set(receipts.flatMap((one) => one.removed))]
    .sort((a, b) => rank(a) - rank(b))
    .map((name) => names[name] ?? name.replaceAll("_", " "));
  const shown = removed.length > 5 ? [...removed.slice(0, 4), t("words.more", { n: removed.length - 4 })] : removed;
  const credit = receipts[0].kept.creator ?? receipts[0].kept.copyright;
  const clean = removed.length ? t("words.removedFrom", { things: listed(shown) }) : t("words.nothingPrivate");
  return {
    clean: !found,
    text: found ? t("words.stillPrivate", { found, n: receipts.length }) : clean,
    credit: credit && t("words.credit", { name: credit }),
  };
}

/**
 * Whether the latest edit of *photo* has sent it to a moderator, which gives the verdict the time of that edit.
 * @param {Api.StatusDocument} photo
 */
export function isHeldByEdit({ moderation, timeline }) {
  const edit = timeline.findLast(({ type }) => type === "photo.edited");
  return moderation?.verdict === "review" && moderation.at === edit?.at;
}

/**
 * The note at a field that was saved. Owners do not learn what the check has found.
 * @param {Api.StatusDocument} photo The response.
 */
export function savedText(photo) {
  if (!isHeldByEdit(photo)) return t("photo.saved");
  const flags = (photo.moderation.flags ?? []).filter(({ kind, checked }) => kind === "text" && checked);
  return [t("photo.savedAndHeld"), ...flags.map(({ name }) => t(`review.why.text.${name}`))].join(" ");
}
