// Licences are URLs. Those of Creative Commons get their usual short names.

import { h } from "./preact.js";
import { button } from "./ui.js";

const CREATIVE_COMMONS =
  /^https?:\/\/(?:www\.)?creativecommons\.org\/(?:licenses|publicdomain)\/([a-z-]+)\/(\d\.\d)(?:\/([a-z]{2,3}))?(?:\/|$)/;
const DEDICATIONS = new Map([
  ["zero", "CC0"],
  ["mark", "Public Domain Mark"],
]);

/** The licences that the web UI suggests. */
export const COMMON_LICENCES = [
  "publicdomain/zero/1.0",
  ...["by", "by-sa", "by-nd", "by-nc", "by-nc-sa", "by-nc-nd"].map((terms) => `licenses/${terms}/4.0`),
].map((path) => `https://creativecommons.org/${path}/`);

/** "CC BY-SA 4.0"; for any other licence, its URL. */
export function licenceName(url) {
  const [, terms, version, country] = url.match(CREATIVE_COMMONS) ?? [];
  if (!terms) return url;
  const name = DEDICATIONS.get(terms) ?? `CC ${terms.toUpperCase()}`;
  return [name, version, country?.toUpperCase()].filter(Boolean).join(" ");
}

/** A link to a licence. A user or a file has supplied the *url*, so any other scheme stays text. */
export function licenceLink(url) {
  if (!/^https?:\/\//i.test(url)) return url;
  return h("a", { href: url, target: "_blank", rel: "noopener noreferrer" }, licenceName(url));
}

/** A button for each common licence, which calls *choose* with its URL. */
export function licenceChips(choose) {
  // Leaving the field would save it, and its status would move the button away from the pointer.
  const onMouseDown = (event) => event.preventDefault();
  const chip = (url) => button(licenceName(url), { kind: "chip", onMouseDown, onClick: () => choose(url) });
  return h("span", { class: "quick licences" }, COMMON_LICENCES.map(chip));
}
