// The log of decisions, the latest first. Pictures are hidden until the moderator asks for one.

import { useFocusFallback, useMount, useReader } from "../../parts/hooks.js";
import { ownerLabel, typedOwner, useOwnerNames } from "../../parts/owner.js";
import { h, useRef, useState } from "../../parts/preact.js";
import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { button, emptyView, go, linkButton, loadingView, openDialog, toast } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { ownerText } from "../../service/owners.js";
import { readItems } from "../../service/pages.js";
import { isRejected } from "../../service/photos.js";
import { may, userName } from "../../service/session.js";
import { decisionsUrl, decisionText, fileNotices } from "./facts.js";
import { hasAppeal, undoneText } from "./outcome.js";
import { openPreserveDialog, originalLink } from "./preservation.js";
import { confirmRejection, undoRejections } from "./rejections.js";
import { statementNode } from "./reports.js";
import { tabs } from "./tabs.js";
import { ANONYMOUS, allSent, withdraw } from "./verdicts.js";
import { pictureOf } from "./viewer.js";
import { onChanges, PAGE } from "./waiting.js";

const VERDICTS = ["approved", "rejected"];
const PIXELS = 320;
const PHOTO_ID = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/i;

/** @param {Route} route */
export function DecisionsView({ query }) {
  const filters = Object.fromEntries(["verdict", "by", "owner", "id"].map((name) => [name, query.get(name)]));
  const [reloads, setReloads] = useState(0);
  useTitle(t("review.ways.decisions"));
  useOwnerNames();
  return h(
    "div",
    { class: "decisions" },
    tabs("decisions"),
    h("h1", {}, t("review.ways.decisions")),
    searchForm(filters),
    filterChips(filters),
    h("div", {}, h(DecisionList, { key: reloads, filters, reload: () => setReloads(reloads + 1) })),
  );
}

function filterChips(filters) {
  const { verdict, by, owner } = filters;
  const chip = (text, change, on) =>
    h("a", { class: "chip", href: decisionsUrl({ ...filters, ...change }), "aria-current": on ? "true" : null }, text);
  const names = [...new Set([userName(), by])].filter(Boolean);
  return h(
    "p",
    { class: "row" },
    chip(t("review.log.all"), { verdict: null }, !verdict),
    VERDICTS.map((one) => chip(t(`review.log.${one}`), { verdict: one }, verdict === one)),
    names.map((name) => chip(t("review.log.by", { name }), { by: by === name ? null : name }, by === name)),
    owner && chip(t("search.owner", { owner: ownerText(owner) }), { owner: null }, true),
  );
}

function DecisionList({ filters, reload }) {
  const [{ entries, cursor, error }, setLog] = useState({ entries: null, cursor: null, error: null });
  const [changes, setChanges] = useState(0);
  const countChange = () => setChanges((n) => n + 1);
  // A change may arrive before the first page, which then lacks it.
  const needsCheck = entries !== null && changes > 0;
  const [latest] = useReader(
    async () => (needsCheck ? readLatestOf(filters, entries).catch(() => latest) : null),
    [needsCheck, changes],
  );
  useMount(readMore);
  useMount(() => onChanges(() => true, countChange));

  async function readMore() {
    const terms = Object.entries({ ...filters, cursor }).filter(([, value]) => value);
    try {
      await allSent(); // else the latest ones are missing
      const page = await fetchJson(`/review/decisions?${new URLSearchParams(terms)}`);
      setLog({ entries: [...(entries ?? []), ...page.items], cursor: page.next_cursor, error: null });
    } catch (error) {
      setLog({ entries, cursor, error });
    }
  }

  function replace(entry) {
    const updated = (old) => (old.photo.id === entry.photo.id ? entry : old);
    setLog((log) => ({ ...log, entries: log.entries.map(updated) }));
  }

  const problem = error && problemNode("review", error, readMore);
  if (!entries) return problem ?? loadingView();
  // New decisions wait behind a button, because no row may move under the pointer.
  const shown = new Set(entries.map(keyOf));
  const isMissing = (entry) => !shown.has(keyOf(entry)) && (!cursor || isLater(entry, entries.at(-1)));
  const n = latest?.items.filter(isMissing).length ?? 0;
  const row = (entry) =>
    h(Decision, { key: entry.photo.id, entry, hasEnded: latest?.ended.has(entry), filters, replace, reload });
  if (!entries.length && !n) {
    const title = t(filters.id || filters.owner ? "review.log.noMatch" : "review.log.nothing");
    return emptyView("check", title, t("review.log.nothingHelp"), linkButton(t("review.ways.single"), "#/review"));
  }
  const more = cursor && button(t("review.log.more"), { onClick: readMore });
  return [
    h("ul", { class: "log" }, entries.map(row)),
    h("p", { class: "row" }, problem ?? more),
    n > 0 && button(t("review.log.news", { n }), { kind: "news main", onClick: reload }),
  ];
}

const keyOf = ({ photo, at }) => `${photo.id} ${at}`;
const isLater = (one, other) => Date.parse(one.at) > Date.parse(other.at);

/** Read the decisions in force as `items`, and as `ended` those of the *entries* that are undone or replaced. */
async function readLatestOf(filters, entries) {
  const terms = Object.fromEntries(Object.entries(filters).filter(([, value]) => value));
  const { items, hasMore } = await readItems("/review/decisions", terms, entries.length + PAGE);
  const inForce = new Set(items.map(keyOf));
  const hasEnded = (entry) => !inForce.has(keyOf(entry)) && (!hasMore || isLater(entry, items.at(-1)));
  return { items, ended: new Set(entries.filter(hasEnded)) };
}

/**
 * @param {object} props
 * @param {Api.DecisionPage["items"][number]} props.entry
 * @param {boolean} props.hasEnded
 * @param {Record<string, string>} props.filters
 * @param {(entry: object) => void} props.replace
 * @param {() => void} props.reload
 */
function Decision({ entry, hasEnded, filters, replace, reload }) {
  const { photo, reason, statement, ...decision } = entry;
  const [isUndoing, setUndoing] = useState(false);
  const [undoResult, setUndoResult] = useState(null);
  const outcome = undoResult ?? (hasEnded && t("review.log.ended"));
  const outcomeNode = useRef(null);
  const root = useRef(null);
  useFocusFallback(root, () => outcomeNode.current?.focus());

  async function readAgain() {
    const page = await fetchJson(`/review/decisions?id=${photo.id}`).catch(() => null);
    if (page?.items.length) replace(page.items[0]);
    else reload();
  }

  async function undoDecision() {
    if (isUndoing) return;
    setUndoing(true);
    const text = await undo(photo);
    if (text) setUndoResult(text);
    else reload(); // the decision may have changed
  }

  const takesVerdicts = !photo.deleted_at || Boolean(photo.restorable_until);
  const isReported = photo.report_count > 0 && takesVerdicts;
  const action = (text, onClick) => button(text, { "aria-label": `${text}: ${photo.filename}`, onClick });
  const undoLabel = t("review.log.takeBackOne", { name: photo.filename });
  const undoButton = button(t("common.undo"), { "aria-label": undoLabel, onClick: undoDecision }, "undo");
  const buttons = h(
    "p",
    { class: "row" },
    action(t("review.log.fullSize"), () => reveal(photo)),
    action(t("review.preserve.open"), () => openPreserveDialog(photo, readAgain)),
    takesVerdicts && [
      isRejected(photo) && action(t("review.confirm.open"), () => confirmRejection(photo, readAgain)),
      isReported && linkButton(t("photo.review"), `#/review/${photo.id}`),
      undoButton,
    ],
  );
  return h(
    "li",
    { ref: root, class: decision.verdict },
    h(Peek, { key: photo, photo }),
    h(
      "div",
      {},
      h("b", {}, may("read") ? h("a", { href: `#/photos/${photo.id}` }, photo.filename) : photo.filename),
      photo.owner && ownerNode(photo),
      h("p", {}, decisionText(decision)),
      reason && h("p", { class: "soft" }, reason),
      statementNode(statement),
      fileNotices(photo),
      isReported &&
        h("p", { class: "file-notice" }, t(hasAppeal(photo) ? "review.log.appealed" : "review.log.reported")),
      ![filters.by, ANONYMOUS].includes(decision.by) &&
        h(
          "a",
          { class: "soft", href: decisionsUrl({ ...filters, by: decision.by }) },
          t("review.log.only", { name: decision.by }),
        ),
    ),
    outcome ? h("p", { ref: outcomeNode, class: "soft", tabindex: -1 }, outcome) : buttons,
  );
}

/** An owner, with a link to the decisions about their photos. */
const ownerNode = (/** @type {Api.ReviewItem} */ { owner, owner_name: name }) =>
  h("p", {}, `${t("review.facts.owner")}: `, h("a", { href: decisionsUrl({ owner }) }, ownerLabel(owner, name)));

/** The form that adds a photo's id or an owner to the *filters*. */
function searchForm(filters) {
  const field = (name) => h("input", { type: "text", name, defaultValue: filters[name], autocomplete: "off" });
  async function onSubmit(event) {
    event.preventDefault();
    const { id, owner } = event.currentTarget.elements;
    const photoId = id.value.match(PHOTO_ID)?.[0] ?? id.value.trim(); // a report often has the URL of a picture
    const ownerId = await typedOwner(owner.value.trim());
    if (ownerId !== null) go(decisionsUrl({ ...filters, id: photoId, owner: ownerId }));
  }
  return h(
    "form",
    { role: "search", onSubmit },
    h("label", {}, t("review.log.photoId"), field("id")),
    h("label", {}, t("review.facts.owner"), field("owner")),
    button(t("review.log.search"), { type: "submit" }, "search"),
  );
}

/**
 * Show the largest picture of *photo* to this moderator only.
 * @param {Api.ReviewItem} photo
 */
function reveal(photo) {
  const dialog = openDialog(
    { class: "revealed", "aria-label": photo.filename },
    h(LargestPicture, { photo }),
    h(
      "p",
      { class: "row" },
      originalLink(photo),
      button(t("common.close"), { autofocus: true, onClick: () => dialog.close() }),
    ),
  );
}

/** Undo the decision about *photo*, and return what has become of it; null if the API has refused. */
async function undo(photo) {
  const wasRejected = isRejected(photo);
  const undone = await (wasRejected ? undoRejections([photo]) : withdraw([photo]));
  if (!undone?.length) return null;
  const text = undoneText(undone);
  if (!wasRejected) toast(text); // a rejection has its own toast
  return text;
}

function LargestPicture({ photo }) {
  const [isBroken, setBroken] = useState(false);
  if (isBroken) return h("p", {}, t("review.broken"));
  return h("img", { src: pictureOf(photo, Infinity), alt: photo.filename, onError: () => setBroken(true) });
}

/** A placeholder that loads the picture on click. */
function Peek({ photo }) {
  const [isShown, setShown] = useState(false);
  if (isShown) return h("span", { class: "peek" }, h("img", { src: pictureOf(photo, PIXELS), alt: photo.filename }));
  const label = t("review.log.showOne", { name: photo.filename });
  return button(t("review.log.show"), { kind: "peek", "aria-label": label, onClick: () => setShown(true) }, "hidden");
}
