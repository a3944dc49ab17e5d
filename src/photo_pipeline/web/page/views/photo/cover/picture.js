// Choose the picture on which regions are drawn. A cropped or padded one would put them in the wrong place.

import { apiUrl } from "../../../service/api.js";
import { hasShapeOf } from "../../../service/photos.js";
import { BUILT_IN_STAGES } from "../../../service/presets.js";

/**
 * The URL of the largest picture that shows the whole edited photo; null if this browser gets none.
 * @param {Api.StatusDocument} photo
 */
export function wholePictureUrl(photo) {
  // A third-party stage may show something else.
  const whole = photo.renditions.filter((one) => one.stage in BUILT_IN_STAGES && hasShapeOf(photo, one));
  const clean = whole.filter((one) => one.stage === "resize");
  const [largest] = (clean.length ? clean : whole).sort((a, b) => b.width - a.width);
  if (largest) return apiUrl(largest.url);
  if (photo.edit || !photo.links.original) return null;
  return apiUrl(`${photo.links.original}?v=${photo.sha256}`);
}
