// Download many photos as one ZIP file.

import { t } from "../parts/text.js";
import { toast } from "../parts/ui.js";
import { apiUrl, post } from "./api.js";
import { asTerms } from "./chosen.js";

/**
 * Save a picture of chosen photos: `{ids: […]}`, loaded photos, or the terms of a search.
 * *picture* is "original", the name of a rendition, or a width such as "w1280". Throws ApiError if there is none.
 */
export async function downloadPhotos(photos, picture = "original") {
  const { url, missing } = await post("/downloads", { photos: asTerms(photos), picture });
  // The browser streams a link to disk; a script would have to keep the whole file in memory.
  const link = document.createElement("a");
  link.href = apiUrl(url);
  link.download = "";
  document.body.append(link);
  link.click();
  link.remove();
  if (missing) toast(t("sharing.missing", { n: missing }));
}
