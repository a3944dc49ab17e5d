// Messages for the API's error codes, stage names, actors and receipts.

import { t, textAt } from "./text.js";
import { listed } from "./ui.js";

/** Failures whose cause is the uploaded file, as in domain/messages/dead_letters/attention.py. */
export const DAMAGED_UPLOAD_CODES = ["unreadable_image", "too_many_pixels"];

/** The title and advice for a failure, and whether a retry can help. */
export const failure = (code) => ({
  ...(textAt(`words.failures.${code}`) ?? textAt("words.failures.other")),
  again: !DAMAGED_UPLOAD_CODES.includes(code),
});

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
