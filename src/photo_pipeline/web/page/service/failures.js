// Dead letters: replay, dry run and discard.

import { fetchJson, post } from "./api.js";
import { readItems } from "./pages.js";

const MAX_DISCARDED = 500; // in a request: the API's limit

const MAX_DRY_RUN_MS = 600_000; // the API waits for as long as the stage may take

/** The newest open dead letter of a photo, if there is one. */
export const letterOf = async (photo) => (await fetchJson(`/dead?limit=1&photo_id=${photo.id}`)).items[0];

/** Retry a failed photo by replaying its dead letter, so that the failure also disappears from Operations. */
export async function retryPhoto(photo) {
  const letter = await letterOf(photo).catch(() => null);
  return letter ? post(`/dead/${letter.id}/replay`) : post(`/photos/${photo.id}/reprocess`);
}

export const retryPhotos = (some) =>
  some.reduce((before, photo) => before.then(() => retryPhoto(photo)).catch(() => {}), Promise.resolve());

/** Discard the dead letters that were counted in a *group*, and no later one. Return their number. */
export async function discardGroup({ fingerprint, last_died_at: lastDiedAt }) {
  const { items } = await readItems("/dead", { fingerprint }, Infinity);
  const ids = items.filter(({ died_at: at }) => Date.parse(at) <= Date.parse(lastDiedAt)).map(({ id }) => id);
  const { length } = ids;
  ids.reverse(); // the service looks for each message from the head of its queue, where the oldest is
  while (ids.length) await post("/dead/discard", { ids: ids.splice(0, MAX_DISCARDED) });
  return length;
}

/** Replay a group, as many requests as it takes; return what was refused. */
export async function replayGroup(fingerprint) {
  const refused = new Map();
  for (let more = true; more;) {
    const response = await post("/dead/replay", { fingerprint });
    response.refused.forEach((one) => refused.set(one.id, one));
    more = response.more && response.replayed.length > 0;
  }
  return [...refused.values()];
}

/** Dry run: a worker runs the stage on one photo of a group, and stores nothing. */
export async function dryRunGroup(fingerprint) {
  const body = { fingerprint, dry_run: true };
  return (await fetchJson("/dead/replay", { method: "POST", body, waitMs: MAX_DRY_RUN_MS })).trial;
}
