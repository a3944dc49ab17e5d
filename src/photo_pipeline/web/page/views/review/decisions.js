// The log of decisions, the latest first. Pictures are hidden until the moderator asks for one.

import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { button, el, emptyView, go, linkButton, openDialog } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { held, isRejected } from "../../service/photos.js";
import { may, userName } from "../../service/session.js";
import { decisionsUrl, decisionText, fileNotices } from "./facts.js";
import { openPreserveDialog, originalLink } from "./preservation.js";
import { confirmRejection, undoRejections } from "./rejections.js";
import { statementNode } from "./reports.js";
import { tabs } from "./tabs.js";
import { ANONYMOUS, allSent, withdraw } from "./verdicts.js";
import { pictureOf } from "./viewer.js";

const VERDICTS = ["approved", "rejected"];
const PIXELS = 320;
const PHOTO_ID = /[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/i;

/** @returns {View} */
export function decisionsView(query) {
  const [verdict, by, owner, id] = ["verdict", "by", "owner", "id"].map((name) => query.get(name));
  const link = (filters) => decisionsUrl({ owner, id, ...filters });
  const list = el("ul", { class: "log" });
  const more = el("p", { class: "row" });
  const body = el("div", {}, list, more);
  const node = el(
    "div",
    { class: "decisions" },
    tabs("decisions"),
    el("h1", {}, t("review.ways.decisions")),
    searchForm({ verdict, by, owner, id }),
    filters(),
    body,
  );

  function filters() {
    const chip = (text, wanted, on) =>
      el("a", { class: "chip", href: link(wanted), "aria-current": on && "true" }, text);
    const names = [...new Set([userName(), by])].filter(Boolean);
    return el(
      "p",
      { class: "row" },
      chip(t("review.log.all"), { by }, !verdict),
      VERDICTS.map((one) => chip(t(`review.log.${one}`), { by, verdict: one }, verdict === one)),
      names.map((name) => chip(t("review.log.by", { name }), { verdict, by: by === name ? null : name }, by === name)),
      owner && chip(t("search.owner", { owner }), { verdict, by, owner: null }, true),
    );
  }

  async function read(cursor) {
    const terms = Object.entries({ verdict, by, owner, id, cursor }).filter(([, value]) => value);
    try {
      await allSent(); // else the latest ones are missing
      const page = await fetchJson(`/review/decisions?${new URLSearchParams(terms)}`);
      list.append(...page.items.map(row));
      more.replaceChildren(
        ...(page.next_cursor ? [button(t("review.log.more"), { onclick: () => read(page.next_cursor) })] : []),
      );
      if (!list.children.length) body.replaceChildren(nothing());
    } catch (error) {
      (cursor ? more : body).replaceChildren(problemNode("review", error, () => again(cursor)));
    }
  }

  function again(cursor) {
    if (!cursor) {
      list.replaceChildren();
      body.replaceChildren(list, more);
    }
    read(cursor);
  }

  const nothing = () =>
    emptyView(
      "check",
      t(id || owner ? "review.log.noMatch" : "review.log.nothing"),
      t("review.log.nothingHelp"),
      linkButton(t("review.ways.single"), "#/review"),
    );

  /** @param {Api.DecisionPage["items"][number]} entry */
  function row({ photo, reason, statement, ...decision }) {
    const item = el("li", { class: decision.verdict });
    const isReported = photo.report_count > 0 && !photo.deleted_at;
    const action = (name, text, onclick) =>
      button(text, { "aria-label": `${text}: ${photo.filename}`, "data-name": name, onclick });

    /** Read this decision again after the action *name*, whose button keeps the focus. */
    async function renewRow(name) {
      const page = await fetchJson(`/review/decisions?id=${photo.id}`).catch(() => null);
      if (!page?.items.length) return again();
      const fresh = row(page.items[0]);
      item.replaceWith(fresh);
      /** @type {HTMLElement} */ (fresh.querySelector(`[data-name=${name}]`))?.focus();
    }
    const back = button(t("common.undo"), { onclick: undoDecision }, "undo");
    back.setAttribute("aria-label", t("review.log.takeBackOne", { name: photo.filename }));
    let asked = false; // a disabled button would lose the focus
    async function undoDecision() {
      if (asked) return;
      asked = true;
      const outcome = await undoneText(photo);
      if (!outcome) return again(); // the decision may have changed
      const focused = document.activeElement === back;
      const state = el("p", { class: "soft", tabindex: "-1" }, outcome);
      back.parentElement.replaceWith(state);
      if (focused) state.focus();
    }
    item.append(
      peek(photo),
      el(
        "div",
        {},
        el("b", {}, may("read") ? el("a", { href: `#/photos/${photo.id}` }, photo.filename) : photo.filename),
        photo.owner && ownerNode(photo.owner),
        el("p", {}, decisionText(decision)),
        reason && el("p", { class: "soft" }, reason),
        statementNode(statement),
        fileNotices(photo),
        isReported && el("p", { class: "file-notice" }, t("review.log.reported")),
        ![by, ANONYMOUS].includes(decision.by) &&
          el(
            "a",
            { class: "soft", href: link({ verdict, by: decision.by }) },
            t("review.log.only", { name: decision.by }),
          ),
      ),
      el(
        "p",
        { class: "row" },
        action("reveal", t("review.log.fullSize"), () => reveal(photo)),
        action("preserve", t("review.preserve.open"), () => openPreserveDialog(photo, () => renewRow("preserve"))),
        !photo.deleted_at && [
          isRejected(photo) &&
            action("confirm", t("review.confirm.open"), () => confirmRejection(photo, () => renewRow("confirm"))),
          isReported ? linkButton(t("photo.review"), `#/review/${photo.id}`) : back,
        ],
      ),
    );
    return item;
  }

  read();
  return { title: t("review.ways.decisions"), node };
}

/** An owner, with a link to the decisions about their photos. */
const ownerNode = (owner) =>
  el("p", {}, `${t("review.facts.owner")}: `, el("a", { href: decisionsUrl({ owner }) }, el("bdi", {}, owner)));

/** The form that adds a photo's id or an owner to the *filters*. */
function searchForm(filters) {
  const [id, owner] = ["id", "owner"].map((name) =>
    el("input", { type: "text", value: filters[name], autocomplete: "off" }),
  );
  function onsubmit(event) {
    event.preventDefault();
    const photoId = id.value.match(PHOTO_ID)?.[0] ?? id.value.trim(); // a report often has the URL of a picture
    go(decisionsUrl({ ...filters, id: photoId, owner: owner.value.trim() }));
  }
  return el(
    "form",
    { role: "search", onsubmit },
    el("label", {}, t("review.log.photoId"), id),
    el("label", {}, t("review.facts.owner"), owner),
    button(t("review.log.search"), { type: "submit" }, "search"),
  );
}

/**
 * Show the largest picture of *photo* to this moderator only.
 * @param {Api.ReviewItem} photo
 */
function reveal(photo) {
  const onerror = () => image.replaceWith(el("p", {}, t("review.broken")));
  const image = el("img", { src: pictureOf(photo, Infinity), alt: photo.filename, onerror });
  const dialog = openDialog(
    { class: "revealed", "aria-label": photo.filename },
    image,
    el(
      "p",
      { class: "row" },
      originalLink(photo),
      button(t("common.close"), { autofocus: true, onclick: () => dialog.close() }),
    ),
  );
}

/** Undo the decision about *photo*, and return what has become of it; null if the API has refused. */
async function undoneText(photo) {
  if (!isRejected(photo)) return (await withdraw([photo])) ? t("review.log.waitsAgain") : null;
  const [undone] = await undoRejections([photo]);
  return undone ? t(held(undone) ? "review.log.waitsAgain" : "review.log.published") : null;
}

/** A placeholder that loads the picture on click. */
function peek(photo) {
  const place = button(
    t("review.log.show"),
    {
      kind: "peek",
      "aria-label": t("review.log.showOne", { name: photo.filename }),
      onclick: () =>
        place.replaceWith(
          el("span", { class: "peek" }, el("img", { src: pictureOf(photo, PIXELS), alt: photo.filename })),
        ),
    },
    "hidden",
  );
  return place;
}
