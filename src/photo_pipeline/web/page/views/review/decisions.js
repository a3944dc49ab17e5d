// The log of decisions, the latest first. Pictures are hidden until the moderator asks for one.

import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { button, el, emptyView, linkButton } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { held, isRejected } from "../../service/photos.js";
import { may, userName } from "../../service/session.js";
import { decisionsUrl, decisionText } from "./facts.js";
import { undoRejections } from "./rejections.js";
import { tabs } from "./tabs.js";
import { ANONYMOUS, allSent, withdraw } from "./verdicts.js";
import { pictureOf } from "./viewer.js";

const VERDICTS = ["approved", "rejected"];
const PIXELS = 320;

/** @returns {View} */
export function decisionsView(query) {
  const [verdict, by, owner] = ["verdict", "by", "owner"].map((name) => query.get(name));
  const link = (filters) => decisionsUrl({ owner, ...filters });
  const list = el("ul", { class: "log" });
  const more = el("p", { class: "row" });
  const body = el("div", {}, list, more);
  const node = el(
    "div",
    { class: "decisions" },
    tabs("decisions"),
    el("h1", {}, t("review.ways.decisions")),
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
    const terms = Object.entries({ verdict, by, owner, cursor }).filter(([, value]) => value);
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
      t("review.log.nothing"),
      t("review.log.nothingHelp"),
      linkButton(t("review.ways.single"), "#/review"),
    );

  /** @param {Api.DecisionPage["items"][number]} entry */
  function row({ photo, reason, ...decision }) {
    const item = el("li", { class: decision.verdict });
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
      back.replaceWith(state);
      if (focused) state.focus();
    }
    item.append(
      peek(photo),
      el(
        "div",
        {},
        el("b", {}, may("read") ? el("a", { href: `#/photos/${photo.id}` }, photo.filename) : photo.filename),
        el("p", {}, decisionText(decision)),
        reason && el("p", { class: "soft" }, reason),
        ![by, ANONYMOUS].includes(decision.by) &&
          el(
            "a",
            { class: "soft", href: link({ verdict, by: decision.by }) },
            t("review.log.only", { name: decision.by }),
          ),
      ),
      back,
    );
    return item;
  }

  read();
  return { title: t("review.ways.decisions"), node };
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
