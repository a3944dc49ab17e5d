// Who may see a photo: why it is not public, and what a change of its preset does about that.

import { awaitsDetection, held, inProgress } from "./photos.js";
import { presets } from "./presets.js";

export const isSigned = (url) => url.includes("sig=");

/** Whether a photo has failed before detection gave its verdict, so that it waits for nothing. */
export const hasFailedUnchecked = (photo) => photo.status === "failed" && photo.moderation?.verdict === "pending";

/**
 * The reason why visitors get no picture of a photo, as a key of the texts `visibility.reasons`; null if they get one.
 * @param {Partial<Photo> | Api.PhotoSummary | Api.StatusDocument} photo
 */
export function whyNotPublic(photo) {
  if (photo.private) return "private";
  if (photo.public !== false) return null; // unknown while it is uploading
  if (hasFailedUnchecked(photo)) return "failed";
  if (awaitsDetection(photo)) return "checking";
  if (held(photo)) return "held";
  if (!photo.renditions.length) return inProgress(photo) ? "waiting" : "empty";
  return photo.renditions.every((one) => one.reserved) ? "reserved" : "signed";
}

/**
 * Whether browsers may keep the pictures of a photo without asking again. Only a gate makes them ask each time.
 * @param {Pick<Api.StatusDocument, "moderation">} photo
 */
export const mayBeCached = ({ moderation }) => !moderation || moderation.gate === "off";

const presetNamed = (name) => presets().find((preset) => preset.name === name);

/**
 * Whether a photo is not public only because it is not ready. Detection may still hold a photo with a gate.
 * @param {Partial<Photo> | Api.PhotoSummary | Api.StatusDocument} photo
 */
export function isPublicOnceReady(photo) {
  if (!["waiting", "checking"].includes(whyNotPublic(photo))) return false;
  const preset = presetNamed(photo.preset);
  return preset?.serve === "public" && !preset.reserved?.length; // it may reserve every rendition
}

/**
 * Whether reprocessing `hides` or `publishes` any of the *photos*.
 * @param {string} name The new preset; "" keeps that of each photo, whose definition may have changed.
 * @param {boolean} hasMore Whether further photos are not loaded, so that they may have any preset.
 */
export function presetEffects(name, photos, hasMore) {
  const servedNext = (photo) => presetNamed(name || photo.preset)?.serve;
  function isHiddenByPreset(photo) {
    const reason = whyNotPublic(photo);
    if (reason === "reserved") return Boolean(name) && name !== photo.preset;
    return reason === "signed" || (reason !== null && presetNamed(photo.preset)?.serve === "signed");
  }
  const affected = photos.filter((photo) => !photo.private);
  const serve = hasMore && presetNamed(name)?.serve;
  const someSign = presets().some((preset) => preset.serve === "signed" || preset.reserved?.length);
  return {
    hides: serve === "signed" || affected.some((photo) => servedNext(photo) === "signed" && !isHiddenByPreset(photo)),
    publishes:
      (serve === "public" && someSign) ||
      affected.some((photo) => servedNext(photo) === "public" && isHiddenByPreset(photo)),
  };
}
