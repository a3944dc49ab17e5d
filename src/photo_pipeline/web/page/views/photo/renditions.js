// The list of a photo's renditions, to show one or copy its URL. Those that visitors get come first.

import { Fold } from "../../parts/fold.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, copy, count, size } from "../../parts/ui.js";
import { publicUrl } from "../../service/api.js";
import { linkNotes, linkWarnings, pictureLabel } from "../../sharing/pictures.js";

/** @param {Api.StatusDocument} photo */
export function renditions(photo, shown, choose) {
  if (!photo.renditions.length) return null;
  const srcset = Object.values(photo.srcset)
    .join(", ")
    .replace(/\S*\/photos\/\S+/g, (url) => publicUrl(url));
  const sorted = photo.renditions.toSorted((a, b) => Number(a.reserved ?? false) - Number(b.reserved ?? false));
  const pairs = sorted.map((one) => [photo, one]);
  const srcsetPairs = sorted.filter(({ url }) => srcset.includes(`${publicUrl(url)} `)).map((one) => [photo, one]);
  const copyUrl = (one) => {
    const what = t("photo.address", { size: `${count(one.width)} × ${count(one.height)}` });
    copy(publicUrl(one.url), what, linkNotes([[photo, one]]));
  };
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
        h("b", {}, `${count(one.width)} × ${count(one.height)}`),
        h("small", { title: one.name }, pictureLabel([photo], one.name)),
        h("span", {}, size(one.bytes)),
      ),
      button(
        null,
        {
          kind: "quiet square",
          "aria-label": t("photo.copyAddressOf", { name: one.name }),
          title: t("photo.copyAddress"),
          onClick: () => copyUrl(one),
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
