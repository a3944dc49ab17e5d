// The list of a photo's renditions, to show one or copy its URL. Those that visitors get come first.

import { Fold } from "../../parts/fold.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, copy, count, icon, size } from "../../parts/ui.js";
import { publicUrl } from "../../service/api.js";
import { linkNotes, linkWarnings, pictureLabel, pictureOf, usualPicture } from "../../sharing/pictures.js";

const sizeText = ({ width, height }) => `${count(width)} × ${count(height)}`;

function copyUrl(photo, picture) {
  copy(publicUrl(picture.url), t("photo.address", { size: sizeText(picture) }), linkNotes([[photo, picture]]));
}

/**
 * The rendition that the dialog for links would choose, with the button that copies its URL.
 * @param {Api.StatusDocument} photo
 */
export function urlRow(photo) {
  const picture = pictureOf(photo, usualPicture([photo]));
  if (!picture) return null;
  return h(
    "p",
    { class: "url" },
    icon("copy"),
    h("span", { class: "soft" }, pictureLabel([photo], picture.name)),
    button(t("photo.copyAddress"), { kind: "plain", onClick: () => copyUrl(photo, picture) }),
  );
}

/** @param {Api.StatusDocument} photo */
export function renditions(photo, shown, choose) {
  if (!photo.renditions.length) return null;
  const srcset = Object.values(photo.srcset)
    .join(", ")
    .replace(/\S*\/photos\/\S+/g, (url) => publicUrl(url));
  const sorted = photo.renditions.toSorted((a, b) => Number(a.reserved ?? false) - Number(b.reserved ?? false));
  const pairs = sorted.map((one) => [photo, one]);
  const srcsetPairs = sorted.filter(({ url }) => srcset.includes(`${publicUrl(url)} `)).map((one) => [photo, one]);
  const copySrcset = () => copy(srcset, "srcset", linkNotes(srcsetPairs));
  const row = (one) =>
    h(
      "li",
      { key: one.name, class: one === shown ? "on" : null },
      h(
        "button",
        {
          type: "button",
          class: "pick",
          "aria-pressed": one === shown,
          onClick: () => choose(one.name),
        },
        h("b", {}, sizeText(one)),
        h("small", { title: one.name }, pictureLabel([photo], one.name)),
        h("span", {}, size(one.bytes)),
      ),
      button(
        null,
        {
          kind: "quiet square",
          "aria-label": t("photo.copyAddressOf", { name: one.name }),
          title: t("photo.copyAddress"),
          onClick: () => copyUrl(photo, one),
        },
        "copy",
      ),
    );
  return h(
    Fold,
    { name: "renditions", class: "collapsible renditions" },
    h("summary", {}, h("h2", {}, t("photo.renditions"))),
    h("ul", {}, sorted.map(row)),
    linkWarnings(pairs).map((text) => h("p", { class: "soft" }, text)),
    srcset && button(t("photo.copySrcset"), { kind: "plain", onClick: copySrcset }),
  );
}
