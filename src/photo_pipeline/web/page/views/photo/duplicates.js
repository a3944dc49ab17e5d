// Other photos with the same bytes, or that look alike.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { icon } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { readChosen } from "../../service/chosen.js";
import { held, isRejected, rendition } from "../../service/photos.js";
import { may } from "../../service/session.js";
import { copiesText, readCopies } from "../review/copies.js";

const ALIKE = 4;

/** The `total` of the duplicates in words, and the first few `items`; null if there are none. */
export async function alike(photo) {
  const copies = await readCopies(photo.id).catch(() => null);
  if (!copies) return null;
  const all = new Map(copies.exact.map(({ id }) => [id, t("photo.sameFile")]));
  for (const { id } of copies.near ?? []) all.set(id, t("photo.looksSame"));
  const read = await readChosen({ ids: [...all.keys()].slice(0, ALIKE) });
  const items = read
    .filter((other) => (held(other) ? may("review") : other.renditions.length > 0))
    .map((other) => describe(other, all.get(other.id)));
  return all.size > 0 ? { total: copiesText(copies), items } : null;
}

/** @param {Photo} photo */
function describe(photo, likeness) {
  const { id, filename, alt_text: alt } = photo;
  if (!held(photo)) return { id, filename, alt, text: likeness, url: apiUrl(rendition(photo, 160).url) };
  const state = t(isRejected(photo) ? "photo.held.rejected.title" : "photo.held.review.title");
  return { id, filename, alt, text: `${likeness} · ${state}`, url: null };
}

const row = ({ id, filename, alt, text, url }) =>
  h(
    "li",
    { key: id },
    h(
      "a",
      { href: `#/photos/${id}` },
      url ? h("img", { src: url, alt: alt ?? "" }) : h("span", {}, icon("hidden")),
      h("b", {}, filename),
      h("small", {}, text),
    ),
  );

/** @param {Awaited<ReturnType<typeof alike>>} duplicates */
export const alikeNode = (duplicates) =>
  duplicates &&
  h(
    "section",
    { class: "alike" },
    h("h2", {}, t("photo.hereAlready")),
    h("p", { class: "soft" }, duplicates.total),
    h("ul", {}, duplicates.items.map(row)),
  );
