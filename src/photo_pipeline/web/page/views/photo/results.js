// What each stage has made of a photo, in one line.

import { stageName } from "../../parts/messages.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, icon } from "../../parts/ui.js";
import { held, rendition } from "../../service/photos.js";
import { detectedChips } from "./detection.js";

const ICONS = { done: "check", failed: "alert" };

/** @param {Api.RenditionDocument[]} made */
const countText = (made) => made.length > 0 && t("photo.results.renditions", { n: made.length });

/**
 * The results of a stage in words; *made* are its renditions.
 * @param {Api.StatusDocument} photo
 */
function findings({ facts, detection }, stage, made) {
  if (stage === "resize" && made.length) {
    const longest = Math.max(...made.flatMap(({ width, height }) => [width, height]));
    return [countText(made), t("photo.results.upTo", { n: longest })];
  }
  if (stage === "watermark" && facts.watermark?.text) return [t("search.quoted", { text: facts.watermark.text })];
  if (stage !== "detect") return [countText(made)];
  const { tags, faces } = detection ?? {};
  return [
    tags?.length > 0 && t("photo.results.tags", { n: tags.length }),
    faces && t("photo.faces", { n: faces.length }),
    countText(made),
  ];
}

/**
 * The checks that detection has not made. Of the detectors that did not run, only `unsafe` matters to everybody.
 * @param {Api.StatusDocument} photo
 */
function missingChecks({ detection }) {
  return Object.entries(detection?.detectors ?? {}).flatMap(([name, { status }]) => {
    if (name === "unsafe" && status !== "run") return [t("photo.results.unsafeNotChecked")];
    return status === "failed" ? [t("photo.results.detectorFailed", { name })] : [];
  });
}

/** @param {import("./state.js").PhotoState} state */
export function results(state) {
  return h(
    "section",
    { class: "results shows" },
    h("h2", { class: "unseen" }, t("photo.results.title")),
    h(
      "ul",
      {},
      state.document.stages.map((stage) => row(state, stage)),
    ),
    detectedChips(state),
  );
}

/**
 * @param {import("./state.js").PhotoState} state
 * @param {Api.StageDocument} stage
 */
function row(state, { name, status }) {
  const photo = state.document;
  const made = photo.renditions.filter(({ stage }) => stage === name);
  const missing = name === "detect" && status === "done" ? missingChecks(photo) : [];
  const result = status === "done" && [...findings(photo, name, made), ...missing].filter(Boolean).join(" · ");
  return h(
    "li",
    { key: name },
    icon(missing.length ? "alert" : (ICONS[status] ?? "wait")),
    h("b", {}, stageName(name)),
    h("span", {}, result || stateText(photo, name, status)),
    name !== "resize" && made.length > 0 && !held(photo) && showButton(state, name, made),
  );
}

function stateText(photo, name, status) {
  if (photo.waits_for && name === photo.stages[0].name) return t("photo.results.waitsForTurn");
  if (photo.status === "failed" && status === "pending") return t("photo.results.notRun");
  return t(`photo.results.states.${status}`);
}

/** The button that shows what a stage has *made*, such as the watermarked picture, instead of the clean one. */
function showButton(state, stage, made) {
  const isShown = made.some(({ name }) => name === state.chosen);
  const { name } = rendition({ ...state.document, renditions: made }, 1280);
  const label = t("photo.results.show", { stage: stageName(stage) });
  const onClick = () => state.choose(isShown ? null : name);
  const props = { kind: "quiet square", title: label, "aria-label": label, "aria-pressed": isShown, onClick };
  return button(null, props, "review");
}
