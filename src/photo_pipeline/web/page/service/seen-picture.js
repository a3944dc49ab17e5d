// Change a photo only while it has the picture that the user saw.

import { refresh } from "./photos.js";

/**
 * Call *send* with the revision for If-Match. Repeat it after a change that has left the picture as *seen*, such as a
 * saved text. Throws ApiError, with status 412 if the picture has changed.
 * @template Result
 * @param {Pick<Api.StatusDocument, "id" | "revision" | "picture_version">} seen
 * @param {(revision: number) => Promise<Result>} send
 * @returns {Promise<Result>}
 */
export async function changeSeenPicture(seen, send) {
  try {
    return await send(seen.revision);
  } catch (error) {
    if (error.code !== "precondition_failed") throw error;
    const current = await refresh(seen.id);
    if (current.revision === seen.revision || current.picture_version !== seen.picture_version) throw error;
    return changeSeenPicture(current, send);
  }
}
