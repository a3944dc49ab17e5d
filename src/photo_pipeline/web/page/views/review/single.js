// One held picture at a time. Hidden until asked for, decided with one key.

import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { button, el, emptyView, icon, linkButton, toast } from "../../parts/ui.js";
import { easel, load } from "./easel.js";
import { facts, why } from "./facts.js";
import { undoText, ways } from "./head.js";
import { rejecting } from "./rejecting.js";
import { decide, latest, recall, undecided, undo, withdraw } from "./verdicts.js";
import { isOpen, open } from "./veil.js";
import { PAGE, onChanges, readOne, readWaiting } from "./waiting.js";

export function singleView(_, id) {
  const node = el("div", { class: "review" });
  let waiting = [];
  let complete = false;
  let ownReasons = [];
  let at = 0;
  let form = null; // while somebody chooses a reason
  let seen = isOpen();
  let shown = {}; // what is on the easel
  let reads = 0;

  async function read() {
    const number = (reads += 1);
    try {
      const [{ items: first, next, begun, reasons }] = await Promise.all([readWaiting(), recall()]);
      const wanted = () => waiting[at]?.id ?? id;
      const current = wanted();
      const far = next && current && !first.some((item) => item.id === current) && (await readOne(current));
      if (number !== reads) return;
      if (wanted() !== current) return read(); // somebody went on meanwhile
      const items = undecided(far ? [far, ...first] : first, begun);
      ownReasons = reasons;
      const same =
        complete === !next &&
        waiting.length === items.length &&
        items.every((item, n) => item.id === waiting[n].id && item.revision === waiting[n].revision);
      if (same && node.firstChild) return;
      const place = items.findIndex((item) => item.id === current);
      if (place < 0 && waiting[at]) toast(t("review.gone", { name: waiting[at].filename }));
      waiting = items;
      complete = !next;
      if (place >= 0) at = place;
      if (place < 0 || !form) draw(); // else somebody may be typing a reason
    } catch (error) {
      shown = {};
      node.replaceChildren(problemNode("review", error, read));
    }
  }

  function draw() {
    const focused = node.contains(document.activeElement) && document.activeElement.dataset.name;
    at = Math.min(at, Math.max(0, waiting.length - 1));
    const item = waiting[at];
    if (item?.id !== shown.item?.id) form = null;
    if (!item) shown = {};
    else if (item.id !== shown.item?.id || seen !== shown.open) shown = easel(item, seen, look, changed);
    else shown.item = item; // a verdict names the revision that the desk shows
    if (item && shown.node.parentNode === node) node.replaceChild(desk(item), node.lastChild);
    else node.replaceChildren(...(item ? [shown.node, desk(item)] : [nothing()]));
    if (focused) node.querySelector(`[data-name=${focused}]`)?.focus({ preventScroll: true });
    changed();
    if (waiting[at + 1]) load(waiting[at + 1]);
  }

  /** Offer what is possible now; *again* loads the picture once more. */
  function changed(again) {
    if (again) {
      shown = {};
      draw();
    }
    for (const one of node.querySelectorAll(".decide button"))
      one.setAttribute("aria-disabled", seen && !shown.ready && !(shown.broken && one.dataset.name === "reject"));
  }

  function desk(item) {
    const title = complete ? t("review.waiting", { n: waiting.length }) : t("review.moreThan", { n: PAGE });
    const choices = [
      el(
        "div",
        { class: "decide" },
        choice("reject", "cross", "R", reject),
        choice("approve", "check", "A", approve, "main"),
      ),
      el("p", {}, t("review.effect")),
      latest() && button(undoText(), { kind: "plain", "data-name": "undo", onclick: takeBack }),
      facts(item),
    ];
    return el(
      "div",
      { class: "desk" },
      ways("single"),
      el(
        "header",
        {},
        el("h1", {}, title),
        el("p", {}, el("span", {}, item.filename), t("search.withPreset", { name: item.preset })),
      ),
      why(item),
      form ? form.node : choices,
    );
  }

  const nothing = () =>
    el(
      "div",
      { class: "empty-review" },
      ways("single"),
      emptyView(
        "check",
        t("review.nothing"),
        t("review.nothingHelp"),
        latest() ? button(undoText(), { onclick: takeBack }, "undo") : linkButton(t("common.allPhotos"), "#/photos"),
      ),
    );

  function look() {
    open();
    seen = true;
    draw();
    showPicture();
    return true;
  }
  /** With the focus on the picture, Space and Enter decide nothing. */
  function showPicture() {
    window.scrollTo(0, 0);
    shown.image?.focus({ preventScroll: true });
  }

  function approve(event) {
    if (form || !shown.item) return false;
    if (!seen) return look();
    if (shown.judged(event)) settle({ verdict: "approve" });
    return true;
  }
  function reject(event) {
    if (form || !shown.item) return false;
    if (!seen) return look();
    if (!shown.broken && !shown.judged(event)) return true;
    form = rejecting(ownReasons, settle, stay);
    draw();
    node.querySelector(".reasons button").focus();
    return true;
  }
  function settle(body) {
    const { item } = shown;
    waiting = waiting.filter((other) => other.id !== item.id);
    seen = isOpen();
    follow(decide([item], body));
    draw();
    showPicture();
    const done = body.known ? "keptOut" : body.verdict === "approve" ? "approved" : "rejected";
    // The message outlives this view and other decisions.
    const run = () => (node.isConnected && latest()?.includes(item) ? takeBack() : withdraw([item]));
    toast(t(`review.done.${done}`, { name: item.filename }), { text: t("common.undo"), run });
  }
  function takeBack(event) {
    if (!latest() || event?.detail > 1) return false; // a double click takes back one
    const { items, sent } = undo();
    const ids = items.map((item) => item.id);
    waiting = [...items, ...waiting.filter((other) => !ids.includes(other.id))];
    at = 0;
    follow(sent);
    draw();
    showPicture();
    return true;
  }
  async function follow(sent) {
    const confirmed = await sent;
    if (!confirmed && !form) draw(); // a refused verdict cannot be undone
    if (!confirmed || (!waiting.length && !complete)) read();
  }
  function stay() {
    if (shown.closer?.set(false)) return true;
    if (!form) return false;
    form = null;
    draw();
    return true;
  }
  function turn(by, { key }) {
    if (shown.closer?.move(key === "ArrowRight" ? 1 : -1, 0)) return true;
    at = Math.max(0, Math.min(waiting.length - 1, at + by));
    seen = isOpen();
    draw();
    return true;
  }
  const enlarge = (on) => () => !form && seen && shown.item && (shown.closer.set(on), true);

  read();
  const digits = [1, 2, 3, 4, 5, 6, 7, 8, 9].map((n) => [n, () => form?.choose(n - 1)]);
  return {
    title: t("review.name"),
    node,
    left: onChanges(
      (one) => waiting.some((item) => item.id === one),
      () => node.isConnected && !form && read(),
    ),
    keys: {
      " ": () => !seen && shown.item && look(),
      a: approve,
      r: reject,
      z: takeBack,
      k: () => form?.toggleKeepOut(),
      "+": enlarge(true),
      "=": enlarge(true), // the same key without Shift
      "-": enlarge(false),
      Escape: stay,
      ArrowRight: (event) => turn(1, event),
      ArrowLeft: (event) => turn(-1, event),
      ArrowDown: () => shown.closer?.move(0, 1),
      ArrowUp: () => shown.closer?.move(0, -1),
      ...Object.fromEntries(digits),
    },
  };
}

const choice = (name, iconName, key, onclick, kind) =>
  el(
    "button",
    { type: "button", class: kind, "data-name": name, onclick },
    icon(iconName),
    t(`review.${name}`),
    el("kbd", { "aria-hidden": "true" }, key),
  );
