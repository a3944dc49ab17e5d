// The scroll positions of the gallery: Back returns to one, and so does the way back from another view.

/**
 * @typedef {object} Position
 * @property {number} scrollY
 * @property {{photo: Photo, top: number}} [anchor] A visible photo, which finds the position in a list that has changed.
 */

/** @type {Map<number, Position>} By history entry. */
const positions = new Map();
let latest = { url: null, position: null };

/** Return the `position` to restore in the current history entry, if any, and a function to `save` a new one. */
export function positionOf(url) {
  // When a view ends, the history has moved on, so the entry gets its id in advance.
  const entry = history.state?.entry ?? Math.random();
  history.replaceState({ entry }, "");
  const position = positions.get(entry) ?? (latest.url === url ? latest.position : null);
  function save(/** @type {Position} */ next) {
    positions.set(entry, next);
    latest = { url, position: next };
  }
  return { position, save };
}
