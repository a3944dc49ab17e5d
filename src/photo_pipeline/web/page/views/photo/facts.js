// The column beside the picture: first what a viewer wants to know, then the texts, and at last the records.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { clock, count, day, linkButton, size } from "../../parts/ui.js";
import { now } from "../../service/clock.js";
import { galleryUrl } from "../../service/lists.js";
import { held } from "../../service/photos.js";
import { may, mayEdit, tokenOwner } from "../../service/session.js";
import { hasFailedUnchecked } from "../../service/visibility.js";
import { cameraNode } from "./camera.js";
import { detectedDetails } from "./detection.js";
import { alikeNode } from "./duplicates.js";
import { historyNode } from "./history.js";
import { approved, broken, preserved, privacy, reported, waiting } from "./notices.js";
import { ownerRow } from "./owner.js";
import { renditions, urlRow } from "./renditions.js";
import { replacement } from "./replace.js";
import { results } from "./results.js";
import { similarNode } from "./similar.js";
import { metadataSection, textSection } from "./texts.js";
import { timeline } from "./timeline.js";
import { visibility } from "./visibility.js";

/**
 * Until the status document arrives, the column shows what the lists know about the photo.
 * @param {import("./state.js").PhotoState} state
 * @param {import("./texts.js").Editing} editing
 */
export function facts(state, editing) {
  const { photo, document } = state;
  const saved = (changed) => state.accept(changed);
  return h(
    "div",
    { class: "facts", id: "about", tabindex: 0, role: "region", "aria-label": t("photo.about") },
    photo && heading(photo),
    document && [
      cameraNode(document.camera),
      h("div", { class: "standing" }, visibility(document), urlRow(document), ownerRow(document, saved)),
      notices(state),
      results(state),
      textSection(document, saved, editing),
      findings(state),
      mayEdit() && metadataSection(document, saved),
      h(
        "div",
        {},
        renditions(document, state.shownOf(document), (name) => state.choose(name)),
        timeline(document),
        !tokenOwner() && historyNode(document),
      ),
    ],
  );
}

/** @param {Partial<Omit<Api.StatusDocument, "stages" | "renditions">>} photo */
function heading(photo) {
  return h(
    "header",
    {},
    h("h1", { tabindex: -1 }, photo.filename),
    h(
      "p",
      {},
      h("span", {}, `${day(photo.created_at, now()).name}, ${clock(photo.created_at)}`),
      h("span", {}, `${count(photo.width)} × ${count(photo.height)}`),
      h("span", {}, size(photo.bytes)),
      photo.origin?.ai && h("span", { title: photo.origin.ai_system ?? photo.origin.source_type }, t("photo.ai")),
    ),
    photo.folder &&
      h("p", {}, linkButton(photo.folder, galleryUrl([{ kind: "folder", value: photo.folder }]), {}, "folder")),
  );
}

function notices(state) {
  const photo = state.document;
  return [
    photo.status === "failed" && broken(photo, state.letter),
    replacement(photo),
    held(photo) && !hasFailedUnchecked(photo) && waiting(state),
    approved(photo),
    reported(photo),
    preserved(photo),
  ];
}

function findings(state) {
  const photo = state.document;
  return h(
    "div",
    {},
    detectedDetails(photo.detection),
    privacy(photo),
    !held(photo) && similarNode(state.similar),
    (!held(photo) || may("review")) && alikeNode(state.alike),
  );
}
