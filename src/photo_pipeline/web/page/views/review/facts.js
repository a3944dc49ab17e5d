// Why a photo is waiting for review, whose it is, and its metadata.

import { useLoaded } from "../../parts/hooks.js";
import { ownerLabel } from "../../parts/owner.js";
import { h } from "../../parts/preact.js";
import { format, labelName, t, textAt } from "../../parts/text.js";
import { clock, dayAndTime, listed, shortDay } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { fieldText } from "../../service/fields.js";
import { galleryUrl } from "../../service/lists.js";
import { flaggedLines, held } from "../../service/photos.js";
import { may } from "../../service/session.js";
import { preservedText } from "./preservation.js";
import { quote, reportList, statementNode } from "./reports.js";
import { ANONYMOUS } from "./verdicts.js";

/* The API's prefixes of these reasons. */
const BLOCKLISTED = "known picture: ";
const NOT_RUN = "detection did not run: ";
const UNCHECKED = "detection did not check: ";
const EDITED = "edited after its approval";
const UNCOVERED = "its cover was removed";
const EVERY_PHOTO = "the preset holds every photo";
export const NEW_WATERMARK = "its watermark has changed";
export const SIMILAR = /(?:^|; )similar to known picture: (.*)/s;
const FLAG_REASONS = /(^|; )(rule|code|text) (met|found|not checked): .*/s;
const VIEW = /\(view: (\w+)\)$/;

const TEXTS = ["title", "headline", "caption", "alt_text", "keywords", "creator", "copyright"];

const MAX_QUOTED_LINES = 3; // for each flag, so that the buttons stay on the screen
const MAX_REJECTIONS = 3; // of an owner; a link leads to the others

const score = (value) => format("NumberFormat", { minimumFractionDigits: 2, maximumFractionDigits: 2 }).format(value);

/**
 * The reasons for the review: reports and appeals, the decision in force, and the findings of detection.
 * @param {Api.ReviewItem} item
 */
export function why(item) {
  const { moderation, causes = [], report_count: reported, restorable_until: inTrashUntil } = item;
  const isHeld = held(item) && !inTrashUntil;
  return h(
    "section",
    { class: "why" },
    h("h2", {}, t(isHeld ? "review.why.title" : "review.why.titlePublic")),
    inTrashUntil && h("p", { class: "file-notice" }, t("review.why.inTrash", { time: dayAndTime(inTrashUntil) })),
    reported > 0 && moderation.held_by_report && h("p", {}, t("review.why.heldByReport")),
    reported > 0 && item.public && h("p", {}, t("review.why.public")),
    // The findings come first, because a long list of reports would push them out of view.
    (causes.includes("detection") || !reported) && findings(item),
    reportList(item, (href, text) => detour(item.id, href, text)),
    reported > 0 && moderation.by && decisionInForce(moderation),
    fileNotices({ ...item, deleted_at: null }),
    moderation.verdict === "blocked" && h("p", {}, t("review.why.blocked")),
  );
}

/** @param {Api.Moderation} moderation */
const decisionInForce = ({ verdict, by, at, reason, statement }) =>
  h(
    "div",
    { class: "in-force" },
    h("p", {}, h("b", {}, decisionText({ verdict, by, at }))),
    reason && quote(reason),
    statementNode(statement),
  );

/**
 * What has become of the file: it was replaced after the decision in force, was deleted, or is preserved.
 * @param {Api.ReviewItem} item
 */
export function fileNotices(item) {
  const { moderation, replaced_at: replaced, deleted_at: deleted, preserve_until: until } = item;
  const isOtherFile = moderation.by && Date.parse(replaced) > Date.parse(moderation.at);
  const notices = [
    isOtherFile && t("review.log.replaced", { time: dayAndTime(replaced) }),
    deleted && t(item.restorable_until ? "review.log.inTrash" : "review.log.deleted", { time: dayAndTime(deleted) }),
    until && preservedText(until),
  ];
  return notices.filter(Boolean).map((text) => h("p", { class: "file-notice" }, text));
}

/**
 * Rules, codes and text, and what the detector of unsafe content found.
 * @param {Api.ReviewItem} item
 */
function findings(item) {
  const { moderation } = item;
  const { flags = [], band, by } = moderation;
  const similar = !by && moderation.reason?.match(SIMILAR); // it may follow other reasons
  const reason = by ? moderation.reason : moderation.reason?.replace(SIMILAR, "").replace(FLAG_REASONS, "");
  const onlySimilar = similar && !reason;
  const onlyFlags = flags.length > 0 && band === "ok" && (by || !reason);
  return [
    similar && h("p", {}, t("review.why.known", { label: similar[1] })),
    !onlyFlags && !onlySimilar && rating({ ...moderation, reason }, item.thresholds),
    flags.filter((flag) => !isUnreadText(flag)).map((flag) => flagged(flag, item)),
    flags.some(isUnreadText) && h("p", {}, t("review.why.textNotChecked")),
  ];
}

const isUnreadText = (/** @type {Api.Flag} */ { kind, checked }) => kind === "text" && !checked;

/** A line that was read, and the view that shows it if the picture does not. */
const readLine = ({ text = null, view = null }) => [
  text && h("p", { class: "code-text", dir: "auto" }, text),
  view && h("p", {}, view.startsWith("logo") ? t("review.why.textInLogo") : t("review.why.textInView", { view })),
];

/**
 * A rule, code or text that holds the photo. What was read is the uploader's, so it is never a link.
 * @param {Api.Flag} flag
 * @param {Api.ReviewItem} item
 */
function flagged({ kind, name, checked }, item) {
  const { rules = [], codes = [] } = item;
  if (!checked) return h("p", {}, t(`review.why.${kind}NotChecked`, { name }));
  if (kind === "text") {
    const lines = flaggedLines(item).filter(({ flags }) => flags.includes(name));
    const elsewhere = t(item.cover ? "review.why.textCovered" : "review.why.textElsewhere");
    const quoted = lines.slice(0, MAX_QUOTED_LINES);
    return [
      h("p", {}, t(`review.why.text.${name}`)),
      lines.some(({ text, view }) => !text && !view) && h("p", {}, t("review.why.textOutlined")),
      quoted.length > 0 ? quoted.map(readLine) : h("p", {}, elsewhere),
    ];
  }
  if (kind === "code")
    return [
      h("p", {}, t(name.includes("qr") ? "review.why.qrCode" : "review.why.barcode")),
      codes.filter((code) => code.format === name).map(({ text }) => h("p", { class: "code-text" }, text)),
    ];
  const met = rules.find((rule) => rule.name === name);
  return h("p", {}, t("review.why.rule", { name }), met && ` ${t("review.why.match", { score: score(met.score) })}`);
}

/**
 * What users have put into the watermark. An approval publishes it, but the viewer shows a clean picture.
 * @param {Api.ReviewItem} item
 */
export function watermark({ watermark_texts: texts = [], logo_picture: logo, pictures }) {
  if (!texts.length && !logo) return null;
  return h(
    "section",
    { class: "watermark" },
    h("h2", {}, t("review.watermark")),
    texts.length > 0 && h("p", {}, t("review.why.watermarkText")),
    texts.map((text) => h("p", { class: "code-text" }, text)),
    logo && h("p", {}, h("a", { href: pictures[logo], target: "_blank" }, t("review.why.watermarkLogo"))),
  );
}

/** The detection score on its scale, or a sentence. */
function rating(moderation, thresholds) {
  const words = inWords(moderation);
  if (words) return h("p", {}, words);
  const from = thresholds?.review;
  const mark = (share, kind) => h("i", { class: kind, style: { insetInlineStart: `${share * 100}%` } });
  return [
    h(
      "p",
      {},
      t("review.why.score", { score: score(moderation.score) }),
      from !== undefined && ` ${t("review.why.from", { from: score(from) })}`,
    ),
    h(
      "div",
      { class: "scale", "aria-hidden": "true" },
      from !== undefined && mark(from, "from"),
      mark(moderation.score, "score"),
    ),
    h("p", { class: "ends", "aria-hidden": "true" }, h("span", {}, "0"), h("span", {}, "1")),
  ];
}

/** The reason, unless it is the score. After an Undo, `reason` is still that of the moderator. */
function inWords(/** @type {Api.Moderation} */ { score: rated, reason, band, by, verdict }) {
  if (!by && reason?.startsWith(BLOCKLISTED)) return t("review.why.known", { label: reason.slice(BLOCKLISTED.length) });
  if (!by && reason?.startsWith(EVERY_PHOTO)) return t("review.why.everyPhoto");
  if (!by && reason?.startsWith(EDITED)) return t("review.why.edited");
  if (!by && reason?.startsWith(UNCOVERED)) return t("review.why.uncovered");
  if (!by && reason?.startsWith(NEW_WATERMARK)) return t("review.why.newWatermark");
  if (rated === null && !by && reason?.startsWith(NOT_RUN))
    return t("review.why.notCheckedBecause", { reason: reason.slice(NOT_RUN.length) });
  if (rated === null) return t("review.why.notChecked");
  if (!by && reason?.startsWith(UNCHECKED)) return t("review.why.unchecked");
  const view = !by && reason?.match(VIEW);
  if (view) return t("review.why.view", { view: view[1], score: score(rated) });
  return band === "ok" && verdict !== "blocked" ? t("review.why.moves") : null;
}

const row = (name, text) => text && [h("dt", {}, name), h("dd", {}, text)];

/**
 * The texts that an approval publishes with the picture. Users write them in a form, or into the file.
 * @param {Api.ReviewItem} item
 */
export function writtenTexts(item) {
  const { make, model, lens } = item.camera ?? {};
  const texts = {
    ...Object.fromEntries(TEXTS.map((name) => [name, fieldText(item, name)])),
    ...item.details,
    camera: [make, model, lens].filter(Boolean).join(" · "),
  };
  const rows = Object.entries(texts).map(([name, text]) => row(textAt(`photo.texts.${name}.name`) ?? name, text));
  return rows.some(Boolean) && h("dl", { class: "user-texts" }, rows);
}

/**
 * The owner, the uploader, what detection has found, and the client's metadata.
 * @param {Api.ReviewItem} item
 */
export function facts(item) {
  const { created_at: at, owner, uploaded_by: by, same_uploader: others, origin, tags = [], labels = [] } = item;
  const shown = [...new Set([...tags, ...labels].map((name) => labelName(name).split(",")[0]))];
  const known = (name, text) => row(t(`review.facts.${name}`), text);
  return h(
    "section",
    { class: "known" },
    h("h2", {}, t("review.facts.title")),
    h(
      "dl",
      {},
      owner ? known("owner", ownerOf(item)) : known("by", by),
      others && known("others", othersOf(others)),
      owner && known("by", by),
      known("at", t("review.when", { day: shortDay(at), time: clock(at) })),
      known("folder", item.folder),
      known("labels", shown.length > 0 && listed(shown)),
      row(t("photo.readText"), item.text?.map(({ text }) => text).join(" · ")),
      known("origin", origin?.ai && t("photo.ai")),
      flat(item.metadata ?? {}).map(([name, value]) => row(name, value)),
    ),
    earlier(item.decisions ?? []),
    owner && others?.rejected > 0 && h(OwnerRejections, { key: item.id, item }),
  );
}

/** A link from which the browser's Back button returns to this photo, not to the first one that waits. */
function detour(id, href, text) {
  const onClick = () => history.replaceState(null, "", location.hash.replace(/^[^?]*/, `#/review/${id}`));
  return h("a", { href, onClick }, text);
}

const ownerOf = (/** @type {Api.ReviewItem} */ { id, owner, owner_name: name }) => [
  ownerLabel(owner, name),
  may("read") && [" · ", detour(id, galleryUrl([{ kind: "owner", value: owner }]), t("review.facts.photos"))],
];

/** The latest rejections of the owner's photos. Their pictures stay hidden. */
function OwnerRejections({ item }) {
  const filters = { verdict: "rejected", owner: item.owner };
  const query = new URLSearchParams({ ...filters, limit: `${MAX_REJECTIONS}` });
  const page = useLoaded(() => fetchJson(`/review/decisions?${query}`).catch(() => null), [item]);
  return h(
    "div",
    { class: "rejections" },
    h("h2", {}, t("review.facts.rejections")),
    h("ul", {}, page?.items.map(decisionLine)),
    detour(item.id, decisionsUrl(filters), t("review.facts.allRejections")),
  );
}

/** The route of the log of decisions, with those *filters* that have a value. */
export function decisionsUrl(filters) {
  const query = new URLSearchParams(Object.entries(filters).filter(([, value]) => value));
  return `#/review/decisions${query.size ? `?${query}` : ""}`;
}

const othersOf = ({ waiting, rejected }) =>
  waiting || rejected
    ? [waiting && t("review.facts.waiting", { n: waiting }), rejected && t("review.facts.rejected", { n: rejected })]
        .filter(Boolean)
        .join(" · ")
    : t("review.facts.none");

/** Flatten the client's metadata; dots separate nested names. */
const flat = (value, name = "") =>
  value !== null && typeof value === "object"
    ? Object.entries(value).flatMap(([key, inner]) => flat(inner, name ? `${name}.${key}` : key))
    : [[name, String(value)]];

const earlier = (decisions) =>
  decisions.length > 0 && [h("h2", {}, t("review.facts.earlier")), h("ul", {}, decisions.map(decisionLine))];

const decisionLine = (one) => h("li", {}, decisionText(one), one.reason && `: ${one.reason}`);

export const moderatorName = (by) => (by === ANONYMOUS ? t("review.somebody") : by);

/** "Rejected by ada, 24 Dec, 14:05". */
export const decisionText = ({ verdict, by, at, is_undo: isUndo = false }) =>
  t(`review.told.${isUndo ? "undecided" : verdict}`, {
    name: moderatorName(by),
    day: shortDay(at),
    time: clock(at),
  });
