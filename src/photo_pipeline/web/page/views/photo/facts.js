// The column beside the picture: notices, texts, and what detection and the stages have recorded.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { clock, count, day, linkButton, size } from "../../parts/ui.js";
import { now } from "../../service/clock.js";
import { galleryUrl } from "../../service/lists.js";
import { held } from "../../service/photos.js";
import { may, mayEdit, tokenOwner } from "../../service/session.js";
import { credits } from "./credits.js";
import { shows } from "./detection.js";
import { alikeNode } from "./duplicates.js";
import { historyNode } from "./history.js";
import { approved, broken, preserved, privacy, reported, waiting } from "./notices.js";
import { renditions } from "./renditions.js";
import { replacement } from "./replace.js";
import { similarNode } from "./similar.js";
import { metadataSection, plainTexts, textSections } from "./texts.js";
import { timeline } from "./timeline.js";
import { visibility } from "./visibility.js";

/**
 * Until the status document arrives, the column shows what the lists know about the photo.
 * @param {import("./state.js").PhotoState} state
 */
export function facts(state) {
  const { photo, document } = state;
  const saved = (changed) => state.accept(changed);
  return h(
    "div",
    { class: "facts", id: "about", tabindex: 0, role: "region", "aria-label": t("photo.about") },
    photo && h("div", {}, heading(photo, document && saved), document && notices(state)),
    document && [
      mayEdit() && textSections(document, saved),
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

/**
 * @param {Partial<Omit<Api.StatusDocument, "stages" | "renditions">>} photo
 * @param {(document: Api.StatusDocument) => void} [saved]
 */
function heading(photo, saved) {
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
    credits(photo, saved),
    plainTexts(photo),
  );
}

function notices(state) {
  const photo = state.document;
  return [
    visibility(photo),
    photo.status === "failed" && broken(photo, state.letter),
    replacement(photo),
    held(photo) && waiting(state),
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
    shows(state),
    privacy(photo),
    !held(photo) && similarNode(state.similar),
    (!held(photo) || may("review")) && alikeNode(state.alike),
  );
}
