// The verdicts that Review offers for a photo, besides a rejection.

import { awaitsModerator, isRejected } from "../../service/photos.js";

/**
 * Whether a photo waits only because of reports or appeals, so that a dismissal takes it out of the queue.
 * @param {Api.ReviewItem} item
 */
export const isDismissible = ({ report_count: reported, causes = [] }) => reported > 0 && !causes.includes("detection");

/**
 * Whether a photo needs an approval to be served. An approval also exempts it from the blocklist, so a false report
 * gets a dismissal instead.
 * @param {Api.ReviewItem} item
 */
export function isApprovable(item) {
  if (!isDismissible(item) || isRejected(item)) return true;
  return awaitsModerator(item) && !item.moderation.held_by_report; // in the trash, detection is no cause
}

/**
 * Whether a photo has only its original. Visitors then get no picture, so a dismissal need not wait for one.
 * @param {Api.ReviewItem} item
 */
export const lacksRenditions = ({ pictures }) => Object.keys(pictures).every((name) => name === "original");

/**
 * What a dismissal closes, as a key of the texts `review.dismiss` and `review.done.dismissed`.
 * @param {Api.ReviewItem} item
 */
export const dismissedKind = ({ causes = [] }) => (causes.includes("appeal") ? "appeal" : "report");
