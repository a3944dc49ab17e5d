// Choosing a rendition: the user picks one for all photos, although presets name them differently.

import { h } from "../parts/preact.js";
import { t } from "../parts/text.js";
import { clock, day } from "../parts/ui.js";
import { now } from "../service/clock.js";
import { held } from "../service/photos.js";
import { isSigned } from "../service/visibility.js";

/** The label of a rendition: "1280, with watermark". */
export function pictureName(name) {
  const [, size, watermarked, blurred] = name.match(/^(.+?)(-watermarked)?(-blurred)?$/);
  return [size, watermarked && t("sharing.marked"), blurred && t("sharing.blurred")].filter(Boolean).join(", ");
}

/**
 * The names of all renditions of these photos, those that most photos have first, then large ones.
 * @param {Photo[]} photos
 */
export function pictureNames(photos) {
  const found = new Map(); // name: how many photos have it, and its largest width
  for (const photo of photos)
    for (const { name, width } of photo.renditions) {
      const known = found.get(name) ?? { n: 0, width: 0 };
      found.set(name, { n: known.n + 1, width: Math.max(known.width, width) });
    }
  return [...found].sort(([, a], [, b]) => b.n - a.n || b.width - a.width).map(([name]) => name);
}

/** Whether a rendition of that name is not public in some photo: it has no watermark, or shows faces. */
const isReserved = (photos, name) =>
  photos.some(({ renditions }) => renditions.some((one) => one.name === name && one.reserved));

/** The label of a rendition whose URL the user can copy: "2048, not public" if it is reserved. */
export const pictureLabel = (photos, name) =>
  isReserved(photos, name) ? `${pictureName(name)}, ${t("sharing.reserved")}` : pictureName(name);

/** The options of a picture menu. */
export const pictureOptions = (photos) =>
  pictureNames(photos).map((name) => h("option", { key: name, value: name }, pictureLabel(photos, name)));

const MEDIUM = 1280;
const sizeOf = (name) => parseInt(name, 10) || MEDIUM;

/**
 * The rendition to preselect: the *previous* choice, else a medium size, watermarked if there is one.
 * A reserved rendition is preselected only if there is no other.
 */
export function usualPicture(photos, previous) {
  const prefer = (names, test) => (names.some(test) ? names.filter(test) : names);
  const open = pictureNames(photos).filter((name) => !isReserved(photos, name));
  if (open.includes(previous)) return previous;
  const names = open.length ? open : prefer(pictureNames(photos), (name) => name.endsWith("-blurred"));
  const apart = (name) => Math.abs(sizeOf(name) - MEDIUM);
  return prefer(names, (name) => name.includes("-watermarked")).sort((a, b) => apart(a) - apart(b))[0];
}

/**
 * The picture of a photo with that name, else the nearest in size that hides no less; undefined if there is none.
 * @param {Pick<Photo, "renditions" | "moderation">} photo
 */
export function pictureOf(photo, name) {
  if (held(photo) || !name) return undefined;
  const hides = ["-watermarked", "-blurred"].filter((part) => name.includes(part));
  const apart = (one) => (one.name === name ? -1 : Math.abs(Math.max(one.width, one.height) - sizeOf(name)));
  return photo.renditions
    .filter((one) => one.name === name || (!one.reserved && hides.every((part) => one.name.includes(part))))
    .sort((a, b) => apart(a) - apart(b))[0];
}

/** The note of a *kind* about *n* of the links to *pairs*. The only link needs no number. */
function linkNote(kind, n, pairs) {
  if (!n) return null;
  return pairs.length === 1 ? t(`sharing.onlyLink.${kind}`) : t(`sharing.${kind}Links`, { n });
}

/** What the links to *pairs* of a photo and its picture show, who can open them, and until when. */
export function linkNotes(pairs) {
  const isOpen = ([photo, { url, reserved }]) => photo.public !== false && !reserved && !isSigned(url);
  const working = pairs.filter((pair) => isOpen(pair) || isSigned(pair[1].url));
  const watermarked = working.filter(([, picture]) => hasWatermark(picture));
  const clean = working.length - watermarked.length;
  const isCrop = watermarked.some(([, picture]) => picture.isCrop);
  const open = pairs.filter(isOpen).length;
  return [
    isCrop ? t("sharing.embed.cropped") : linkNote("watermarked", watermarked.length, pairs),
    linkNote("clean", clean, pairs),
    linkNote("public", open, pairs),
    ...linkWarnings(pairs),
  ].filter(Boolean);
}

/** Whether a rendition has a watermark, or the `source` of an on-demand size. */
export const hasWatermark = (picture) => (picture.source ?? picture).name.includes("-watermarked");

/** Warnings about the links to *pairs* of a photo and its picture: that they are not public, and when they expire. */
export function linkWarnings(pairs) {
  const reserved = pairs.filter(([, picture]) => picture.reserved && isSigned(picture.url)).length;
  const unsigned = pairs.filter(([photo, { reserved, url }]) => photo.public !== false && reserved && !isSigned(url));
  const hidden = pairs.filter(([photo]) => photo.public === false);
  const secret = hidden.filter(([, { url }]) => isSigned(url)).length;
  const dead = hidden.length - secret;
  const times = pairs.map(([, { url }]) => Number(url.match(/[?&]exp=(\d+)/)?.[1])).filter(Boolean);
  const at = times.reduce((a, b) => Math.min(a, b), Infinity) * 1000;
  return [
    linkNote("dead", dead, pairs),
    linkNote("secret", secret, pairs),
    linkNote("reserved", reserved, pairs),
    linkNote("unsigned", unsigned.length, pairs),
    times.length > 0 && t("sharing.expires", { n: times.length, time: `${day(at, now()).name}, ${clock(at)}` }),
  ].filter(Boolean);
}
