// One photo of the gallery, in each of its states.

import { failure, stageName } from "../../parts/messages.js";
import { labelName, t } from "../../parts/text.js";
import { count, el, icon } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { detectedNames, held, inProgress, rendition } from "../../service/photos.js";
import { cannotRead } from "../../service/session.js";

/** @param {Photo} photo */
export const isMoving = (photo) => photo.sending !== undefined || inProgress(photo);

/**
 * Whether the tile shows only that the photo is waiting: of many in a row, one shows that.
 * @param {Photo} photo
 */
export const onlyWaits = (photo) =>
  photo.sending === undefined
    ? !cannotRead() && photo.status === "queued" && Object.values(photo.stages).every((status) => status === "pending")
    : photo.sending === null && !photo.pause;

/**
 * The tile of a photo; *arrived* if it was just shown in progress.
 * @param {Photo} photo
 */
export function tile(photo, width, arrived = false) {
  const name = photo.filename;
  const link = (state, ...inside) =>
    el("a", { class: `tile ${state}`, href: photo.id ? `#/photos/${photo.id}` : null, tabindex: "0" }, ...inside);
  if (photo.status === "failed")
    return link(
      "failed",
      icon("alert"),
      el("b", {}, failure(photo.error?.code).title),
      el("span", { class: "name" }, name),
    );
  if (held(photo) && !isMoving(photo)) {
    return link(
      "held",
      icon("hidden"),
      el(
        "b",
        {},
        photo.moderation.verdict === "rejected" ? t("photo.held.rejected.title") : t("photo.held.review.title"),
      ),
      el("span", { class: "name" }, name),
    );
  }
  const image = picture(photo, width);
  if (isMoving(photo)) return link("moving", image, el("span", { class: "name" }, name), progress(photo));
  const over =
    arrived && el("span", { class: "progress over", "aria-hidden": "true" }, word(t("gallery.ready")), steps(photo));
  return link(
    "ready",
    image,
    el("span", { class: "caption" }, name, photo.origin?.ai && ` · ${t("gallery.ai")}`),
    over,
  );
}

/** @param {Photo} photo */
function picture(photo, width) {
  const found = photo.renditions.length > 0 && !held(photo) && rendition(photo, width * Math.min(2, devicePixelRatio));
  const source = found ? apiUrl(found.url) : photo.preview;
  if (!source) return null;
  const image = el("img", { src: source, alt: described(photo), decoding: "async", draggable: "false" });
  // Formats that this browser cannot show, such as HEIC, leave the name visible.
  image.addEventListener("error", () => image.remove(), { once: true });
  if (photo.placeholder) {
    image.style.backgroundImage = `url("${photo.placeholder}")`;
    image.addEventListener(
      "load",
      () => {
        image.style.backgroundImage = "";
      },
      { once: true },
    );
  }
  return image;
}

/** The alt attribute of a picture: its alt text, else its best tag or label. */
export function described(photo) {
  const [name] = detectedNames(photo);
  return photo.alt_text || (name ? t("gallery.perhaps", { what: labelName(name) }) : "");
}

const word = (text) => el("span", { class: "word" }, text);

/**
 * The progress of a photo: a word, and one step for each stage.
 * @param {Photo} photo
 */
function progress(photo) {
  if (photo.sending !== undefined) {
    const line = el("i", {});
    line.style.setProperty("--share", String(photo.sending ?? 0));
    const text =
      photo.pause ??
      (photo.sending === null
        ? t("gallery.waiting")
        : t("gallery.uploading", { share: count(Math.round(photo.sending * 100)) }));
    return el("span", { class: "progress" }, word(text), el("span", { class: "sent" }, line));
  }
  if (cannotRead()) return el("span", { class: "progress" }, word(t("gallery.uploaded")));
  const [name, status] = Object.entries(photo.stages).find(([, each]) => each !== "done") ?? ["", "done"];
  const words = { pending: t("gallery.waiting"), running: stageName(name), retrying: t("gallery.againSoon") };
  return el("span", { class: "progress" }, word(words[status] ?? t("gallery.ready")), steps(photo));
}

const steps = (photo) =>
  el(
    "span",
    { class: "steps", "aria-hidden": "true" },
    Object.values(photo.stages ?? {}).map((status) => el("i", { class: status })),
  );

/** Make a tile look like *fresh*. Its picture stays in place, as it would vanish for a moment if it moved. */
export function redrawTile(link, fresh) {
  const [before, after] = [link.querySelector("img"), fresh.querySelector("img")];
  for (const { name, value } of fresh.attributes) link.setAttribute(name, value);
  const same = before && before.src === after?.src;
  if (same) {
    before.alt = after.alt;
    after.remove();
  }
  if (!same && before && after) after.style.backgroundImage = `url("${before.src}")`;
  for (const child of [...link.childNodes]) if (!same || child !== before) child.remove();
  link.append(...fresh.childNodes);
}
