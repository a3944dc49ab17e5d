// What detection found: faces, tags, labels, colours, codes and text.

import { labelName, t } from "../../parts/text.js";
import { el, icon } from "../../parts/ui.js";

export function shows({ detection: found }, node, state) {
  if (!found) return null;
  const percent = (share) => t("photo.percent", { n: Math.round(share * 100) });
  const mark = (on) => node.querySelector(".picture")?.classList.toggle("faces", on);
  const face =
    found.faces?.length > 0 &&
    el(
      "button",
      {
        type: "button",
        class: "chip",
        "aria-pressed": String(state.faces),
        title: t("photo.showFaces"),
        "data-name": "faces",
        onpointerenter: () => mark(true),
        onpointerleave: () => mark(state.faces),
        onclick: ({ currentTarget }) => {
          state.faces = !state.faces;
          currentTarget.setAttribute("aria-pressed", String(state.faces));
          mark(state.faces);
        },
      },
      icon("face"),
      t("photo.faces", { n: found.faces.length }),
    );
  const label = ({ name, score }) =>
    el(
      "a",
      {
        class: "chip",
        href: `#/photos?label=${encodeURIComponent(name.split(",")[0])}`,
        title: t("photo.certain", { share: percent(score) }),
      },
      labelName(name),
      el("small", {}, percent(score)),
    );
  const tags = found.tags ?? [];
  const isTag = ({ name }) => tags.some((tag) => labelName(tag.name) === labelName(name));
  const names = [...tags, ...(found.labels ?? []).filter((one) => !isTag(one))];
  const colour = ({ hex, share, name }) =>
    el("a", {
      href: `#/photos?color=${name}`,
      "aria-label": `${t(`search.colours.${name}`)}, ${percent(share)}`,
      title: t(`search.colours.${name}`),
      size: { background: hex, flexGrow: share },
    });
  return el(
    "section",
    { class: "shows" },
    el("h2", {}, t("photo.shows")),
    el(
      "p",
      { class: "row" },
      face,
      names.map(label),
      !face && !names.length && el("span", { class: "soft" }, t("photo.showsNothing")),
    ),
    found.colours?.length > 0 && el("div", { class: "colours" }, found.colours.map(colour)),
    found.codes?.length > 0 && [el("h2", {}, t("photo.codes")), el("ul", { class: "codes" }, found.codes.map(code))],
    found.text?.length > 0 && [el("h2", {}, t("photo.readText")), el("ul", { class: "codes" }, found.text.map(line))],
  );
}

/** The uploader has chosen the text of a code, so it never becomes a link. */
const code = ({ format, text }) =>
  el("li", {}, el("small", {}, format.replaceAll("_", " ").toUpperCase()), " ", el("bdi", {}, text));

const line = ({ text }) => el("li", {}, el("bdi", {}, text));
