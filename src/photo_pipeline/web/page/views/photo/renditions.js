// The list of a photo's renditions, to show one or copy its URL.

import { t } from "../../parts/text.js";
import { button, copy, count, el, size } from "../../parts/ui.js";
import { publicUrl } from "../../service/api.js";
import { pictureName } from "../../sharing/pictures.js";

/** @param {Api.StatusDocument} photo */
export function renditions(photo, shown, choose) {
  if (!photo.renditions.length) return null;
  const srcset = Object.values(photo.srcset)
    .join(", ")
    .replace(/\S*\/photos\/\S+/g, (url) => publicUrl(url));
  const row = (one) =>
    el(
      "li",
      { class: one === shown ? "on" : null },
      el(
        "button",
        {
          type: "button",
          class: "pick",
          "aria-pressed": String(one === shown),
          "data-name": one.name,
          onclick: () => choose(one.name),
        },
        el("b", {}, `${count(one.width)} × ${count(one.height)}`),
        el("small", { title: one.name }, pictureName(one.name)),
        el("span", {}, size(one.bytes)),
      ),
      button(
        null,
        {
          kind: "quiet square",
          "aria-label": t("photo.copyAddressOf", { name: one.name }),
          "data-name": `copy ${one.name}`,
          title: t("photo.copyAddress"),
          onclick: () => copy(publicUrl(one.url), t("photo.address")),
        },
        "copy",
      ),
    );
  return el(
    "details",
    { class: "collapsible renditions", "data-fold": "renditions" },
    el("summary", { "data-name": "renditions" }, el("h2", {}, t("photo.renditions"))),
    el("ul", {}, photo.renditions.map(row)),
    srcset && button(t("photo.copySrcset"), { kind: "plain", onclick: () => copy(srcset, "srcset") }),
  );
}
