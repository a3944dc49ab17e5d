// Other photos that show something similar.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { apiUrl } from "../../service/api.js";
import { isShowable, similarPhotos } from "../../service/matches.js";
import { held, rendition } from "../../service/photos.js";

const SHOWN = 9;
const WIDTH = 240; // pixels

/** @param {Api.StatusDocument} photo Only the detector `tags` makes it comparable. */
export const similar = async (photo) => (photo.detection?.tags && !held(photo) ? similarPhotos(photo.id, SHOWN) : []);

const item = (photo) =>
  h(
    "li",
    { key: photo.id },
    h(
      "a",
      { href: `#/photos/${photo.id}`, title: photo.filename },
      h("img", {
        src: apiUrl(rendition(photo, WIDTH).url),
        alt: photo.alt_text || photo.filename,
        loading: "lazy",
      }),
    ),
  );

/** @param {Photo[]} photos */
export function similarNode(photos) {
  const shown = photos.filter(isShowable);
  return (
    shown.length > 0 &&
    h(
      "section",
      { class: "similar", "aria-labelledby": "similar-title" },
      h("h2", { id: "similar-title" }, t("photo.similar")),
      h("ul", {}, shown.map(item)),
    )
  );
}
