// Choose the pictures that the zoom loads.

import { apiUrl } from "../../service/api.js";
import { hasShapeOf, isUncropped, rendition } from "../../service/photos.js";

const BROWSER_TYPES = ["image/jpeg", "image/png", "image/webp"];

/** The URLs that can replace the *shown* rendition at a width of *pixels*, the sharpest first. */
export function sharperUrls(photo, shown, pixels) {
  const largest = rendition(photo, Infinity);
  const urls = [apiUrl(largest.url)];
  const needsOriginal = largest.width < Math.min(pixels, photo.width);
  if (needsOriginal && isOriginalAlike(photo, shown)) urls.unshift(apiUrl(`${photo.links.original}?v=${photo.sha256}`));
  return urls;
}

/** The original has no edit, cover or crop, and an animated one would start to play. */
function isOriginalAlike(photo, shown) {
  if (!photo.links.original || !BROWSER_TYPES.includes(photo.content_type)) return false;
  return !photo.edit && !photo.cover && !photo.facts?.resize?.animated && isUncropped(shown, photo);
}

/** Whether a loaded *image* has the photo's proportions. Browsers ignore some orientations, such as that in XMP. */
export function hasProportionsOf(photo, image) {
  return hasShapeOf(photo, { width: image.naturalWidth, height: image.naturalHeight });
}
