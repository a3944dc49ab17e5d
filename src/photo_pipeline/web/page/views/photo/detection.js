// What detection found: faces, tags, labels, colours, codes and text.

import { h } from "../../parts/preact.js";
import { labelName, t } from "../../parts/text.js";
import { icon } from "../../parts/ui.js";

const percent = (share) => t("photo.percent", { n: Math.round(share * 100) });

/**
 * The faces, tags and labels.
 * @param {import("./state.js").PhotoState} state
 */
export function detectedChips(state) {
  const found = state.document.detection;
  if (!found) return null;
  const face =
    found.faces?.length > 0 &&
    h(
      "button",
      {
        type: "button",
        class: "chip",
        "aria-pressed": state.faces.pressed,
        title: t("photo.showFaces"),
        "data-name": "faces",
        onPointerEnter: () => state.showFaces({ hovered: true }),
        onPointerLeave: () => state.showFaces({ hovered: false }),
        onClick: () => state.showFaces({ pressed: !state.faces.pressed, hovered: false }),
      },
      icon("face"),
      t("photo.faces", { n: found.faces.length }),
    );
  const label = ({ name, score }) =>
    h(
      "a",
      {
        class: "chip",
        href: `#/photos?label=${encodeURIComponent(name.split(",")[0])}`,
        title: t("photo.certain", { share: percent(score) }),
      },
      labelName(name),
      h("small", {}, percent(score)),
    );
  const tags = found.tags ?? [];
  const isTag = ({ name }) => tags.some((tag) => labelName(tag.name) === labelName(name));
  const names = [...tags, ...(found.labels ?? []).filter((one) => !isTag(one))];
  return h(
    "p",
    { class: "row" },
    face,
    names.map(label),
    !face && !names.length && h("span", { class: "soft" }, t("photo.showsNothing")),
  );
}

/**
 * The colours, codes and text.
 * @param {Api.StatusDocument["detection"]} found
 */
export function detectedDetails(found) {
  const { colours, codes, text } = found ?? {};
  const section = (title, content) => h("section", { class: "shows" }, h("h2", {}, t(title)), content);
  const colour = ({ hex, share, name }) =>
    h("a", {
      href: `#/photos?color=${name}`,
      "aria-label": `${t(`search.colours.${name}`)}, ${percent(share)}`,
      title: t(`search.colours.${name}`),
      style: { background: hex, flexGrow: share },
    });
  return [
    colours?.length > 0 && section("search.groups.colours", h("div", { class: "colours" }, colours.map(colour))),
    codes?.length > 0 && section("photo.codes", h("ul", { class: "codes" }, codes.map(code))),
    text?.length > 0 && section("photo.readText", h("ul", { class: "codes" }, text.map(line))),
  ];
}

/** The uploader has chosen the text of a code, so it never becomes a link. */
const code = ({ format, text }) =>
  h("li", {}, h("small", {}, format.replaceAll("_", " ").toUpperCase()), " ", h("bdi", {}, text));

const line = ({ text }) => h("li", {}, h("bdi", {}, text));
