// Other photos with the same bytes, or that look alike.

import { t } from "../../parts/text.js";
import { el } from "../../parts/ui.js";
import { apiUrl, fetchJson } from "../../service/api.js";
import { readChosen } from "../../service/chosen.js";
import { held, rendition } from "../../service/photos.js";

const ALIKE = 4;

export async function alike(photo) {
  const { exact = [], near } = await fetchJson(`/photos/${photo.id}/duplicates`).catch(() => ({}));
  const all = new Map([
    ...(near ?? []).map((one) => [one.id, t("photo.looksSame")]),
    ...exact.map((one) => [one.id, t("photo.sameFile")]),
  ]);
  const ids = [...all.keys()].reverse().slice(0, ALIKE);
  const read = await readChosen({ ids });
  return read
    .filter((other) => other.renditions.length > 0 && !held(other))
    .map((other) => ({ photo: other, text: all.get(other.id) }));
}

export const alikeNode = (all) =>
  all.length > 0 &&
  el(
    "section",
    { class: "alike" },
    el("h2", {}, t("photo.hereAlready")),
    el(
      "ul",
      {},
      all.map(({ photo, text }) =>
        el(
          "li",
          {},
          el(
            "a",
            { href: `#/photos/${photo.id}` },
            el("img", { src: apiUrl(rendition(photo, 160).url), alt: photo.alt_text ?? "" }),
            el("b", {}, photo.filename),
            el("small", {}, text),
          ),
        ),
      ),
    ),
  );
