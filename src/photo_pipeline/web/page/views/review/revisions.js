// Which revision of a photo Review shows, and which one a verdict names.
//
// Any new revision may have another picture or other texts, so Review loads its picture anew, and the moderator must
// look again. The only exception are the revisions that this browser's own verdicts have made.

/** @typedef {Pick<Api.ReviewItem, "id" | "revision">} Revision */

/** @type {Map<string, {first: number, last: number}>} By id: revisions that differ only in this browser's verdicts. */
const spans = new Map();

/** @param {Revision} item */
function spanOf({ id, revision }) {
  const span = spans.get(id);
  return span?.first <= revision && revision <= span.last ? span : { first: revision, last: revision };
}

/** Record that a verdict on *item* has made *revision*. A rejection may have skipped revisions that nobody saw. */
export function recordVerdict(/** @type {Revision} */ item, revision) {
  const { first, last } = spanOf(item);
  if (revision === last + 1) spans.set(item.id, { first, last: revision });
}

/** The revision in the URLs of the pictures of *item*. */
export const shownRevision = (/** @type {Revision} */ item) => spanOf(item).first;

/** The revision that a verdict on *item* sends in If-Match. */
export const judgedRevision = (/** @type {Revision} */ item) => spanOf(item).last;

/** A text that changes whenever the moderator must look again. */
export const lookKey = (/** @type {Revision} */ item) => `${item.id} ${shownRevision(item)}`;
