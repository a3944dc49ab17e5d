// One photo of the gallery, in each of its states.

import { useImage } from "../../parts/hooks.js";
import { failure, stageName } from "../../parts/messages.js";
import { h, useRef, useState } from "../../parts/preact.js";
import { labelName, t } from "../../parts/text.js";
import { count, icon } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { awaitsDetection, detectedNames, held, inProgress, isRejected, rendition } from "../../service/photos.js";
import { cannotRead, mayEdit } from "../../service/session.js";
import { isPublicOnceReady, whyNotPublic } from "../../service/visibility.js";

/** @param {Photo} photo */
const isMoving = (photo) => photo.sending !== undefined || inProgress(photo);

/**
 * Whether the tile has a few words instead of a picture.
 * @param {Photo} photo
 */
export const isBlank = (photo) =>
  photo.status === "failed" || (held(photo) && !awaitsDetection(photo) && !isMoving(photo));

/**
 * Whether the tile shows only that the photo is waiting: of many in a row, one shows that.
 * @param {Photo} photo
 */
export const onlyWaits = (photo) =>
  photo.sending === undefined
    ? !cannotRead() && photo.status === "queued" && Object.values(photo.stages).every((status) => status === "pending")
    : photo.sending === null && !photo.pause;

/**
 * The link to a photo. The *width* at its first appearance selects the rendition.
 * @param {{photo: Photo, width: number, isSelected?: boolean}} props
 */
export function Tile({ photo, width, isSelected = false }) {
  const [firstWidth] = useState(width);
  const wasMoving = useRef(false);
  wasMoving.current ||= isMoving(photo);

  const name = h("span", { class: "name" }, photo.filename);
  const link = (state, ...inside) =>
    h(
      "a",
      { class: `tile ${state}`, href: photo.id ? `#/photos/${photo.id}` : null, tabindex: 0 },
      isSelected && h("span", { class: "unseen chosen" }, t("gallery.isSelected")),
      ...inside,
      badge(photo, state),
    );
  if (photo.status === "failed")
    return link("failed", icon("alert"), h("b", {}, failure(photo.error?.code).title), name);
  if (isBlank(photo)) {
    const title = t(isRejected(photo) ? "photo.held.rejected.title" : "photo.held.review.title");
    return link("held", icon("hidden"), h("b", {}, title), name);
  }
  const image = h(Thumbnail, { photo, width: firstWidth });
  if (isMoving(photo)) return link("moving", image, name, progress(photo));
  return link(
    "ready",
    image,
    h("span", { key: "caption", class: "caption" }, photo.filename, photo.origin?.ai && ` · ${t("gallery.ai")}`),
    wasMoving.current && h(Arrival, { photo }),
  );
}

/**
 * The mark of a photo that is not public. A tile in the state `held` names its own reason.
 * @param {Partial<Photo> | Api.PhotoSummary} photo
 */
function badge(photo, state) {
  const reason = whyNotPublic(photo);
  if (!reason || (reason === "held" && state === "held")) return null;
  const title = t("visibility.because", { reason: t(`visibility.reasons.${reason}`) });
  const symbol = reason === "checking" || isPublicOnceReady(photo) ? "wait" : "lock";
  return h("span", { key: "badge", class: "badge", title }, icon(symbol), word(t(`visibility.badges.${reason}`)));
}

/**
 * The link to a photo in the trash, with its thumbnail or the reason why it has none.
 * @param {{photo: Api.PhotoSummary}} props
 */
export function DeletedTile({ photo }) {
  const url = mayEdit() && photo.links.thumbnail;
  const { isBroken, props } = useImage(url && apiUrl(url), photo);
  const isShown = url && !isBroken;
  return h(
    "a",
    { class: `tile ${isShown ? "ready" : "held"}`, href: `#/photos/${photo.id}` },
    isShown ? h("img", { loading: "lazy", ...props, alt: "" }) : [icon("hidden"), h("b", {}, whyNoThumbnail(photo))],
    h("span", { class: "caption" }, photo.filename),
    photo.private && badge(photo, "deleted"),
  );
}

/** @param {Api.PhotoSummary} photo */
function whyNoThumbnail(photo) {
  if (held(photo)) return t(isRejected(photo) ? "trash.noPicture.rejected" : "trash.noPicture.held");
  if (!mayEdit()) return t("trash.noPicture.scope");
  return t(photo.links.thumbnail ? "trash.noPicture.broken" : "trash.noPicture.none");
}

/** The finished progress of a photo, which fades out. */
function Arrival({ photo }) {
  const [isOver, setOver] = useState(false);
  if (isOver) return null;
  const onAnimationEnd = () => setOver(true);
  return h(
    "span",
    { class: "progress over", "aria-hidden": "true", onAnimationEnd },
    word(t("gallery.ready")),
    steps(photo),
  );
}

/** @param {{photo: Photo, width: number}} props */
function Thumbnail({ photo, width }) {
  const found = photo.renditions.length > 0 && !held(photo) && rendition(photo, width * Math.min(2, devicePixelRatio));
  const src = found ? apiUrl(found.url) : photo.preview;
  const { isBroken, props } = useImage(src, photo);
  // Formats that this browser cannot show, such as HEIC, leave the name visible.
  if (!src || isBroken) return null;
  return h("img", { ...props, alt: described(photo) });
}

/** The alt attribute of a picture: its alt text, else its best tag or label. */
export function described(photo) {
  const [name] = detectedNames(photo);
  return photo.alt_text || (name ? t("gallery.perhaps", { what: labelName(name) }) : "");
}

const word = (text) => h("span", { class: "word" }, text);

/**
 * The progress of a photo: a word, and one step for each stage.
 * @param {Photo} photo
 */
function progress(photo) {
  if (photo.sending !== undefined) {
    const line = h("i", { style: { "--share": String(photo.sending ?? 0) } });
    const text =
      photo.pause ??
      (photo.sending === null
        ? t("gallery.waiting")
        : t("gallery.uploading", { share: count(Math.round(photo.sending * 100)) }));
    return h("span", { class: "progress" }, word(text), h("span", { class: "sent" }, line));
  }
  if (cannotRead()) return h("span", { class: "progress" }, word(t("gallery.uploaded")));
  const [name, status] = Object.entries(photo.stages).find(([, each]) => each !== "done") ?? ["", "done"];
  const words = { pending: t("gallery.waiting"), running: stageName(name), retrying: t("gallery.againSoon") };
  return h("span", { class: "progress" }, word(words[status] ?? t("gallery.ready")), steps(photo));
}

const steps = (photo) =>
  h(
    "span",
    { class: "steps", "aria-hidden": "true" },
    Object.values(photo.stages ?? {}).map((status) => h("i", { class: status })),
  );
