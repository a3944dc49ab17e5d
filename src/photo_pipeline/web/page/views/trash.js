// The trash view: deleted photos as a list, because their pictures are not served.

import { deletedBy } from "../parts/messages.js";
import { problemNode } from "../parts/problem.js";
import { restoreAll, restoreEach } from "../parts/restore.js";
import { t } from "../parts/text.js";
import { button, dayAndTime, el, focusedIn, go, openDialog, present, size } from "../parts/ui.js";
import { fetchJson } from "../service/api.js";
import { listen } from "../service/photos.js";
import { mayEdit, tokenOwner, trashMs } from "../service/session.js";
import { onStream } from "../service/stream.js";
import { readTrash, TRASH_PAGE } from "../service/trash.js";

const REFRESH_DELAY_MS = 1000; // batches the changes of a job
const MINUTE_MS = 60_000;
/** The terms of a period, each with what it adds to the chosen minute: the last minute is included. */
const PERIOD = { deleted_from: 0, deleted_to: MINUTE_MS - 1 };

/** @returns {View} */
export function trashView(query) {
  const terms = Object.fromEntries([...query].filter(([name, value]) => name in PERIOD && Date.parse(value)));
  const hasPeriod = Object.keys(terms).length > 0;
  const heading = el("h1", { tabindex: "-1" }, t("frame.trash"));
  const content = el("div", {});
  const help = el("p", { class: "soft" }, t(trashMs() ? "trash.help" : "trash.off"));
  const node = el("article", { class: "trash" }, heading, help, periodForm(terms), content);
  const selected = new Set(); // ids
  const deleters = new Deleters();
  /** @type {Awaited<ReturnType<typeof readTrash>>} What is shown; null at first, and after an error. */
  let found = null;
  let limit = TRASH_PAGE;
  let reads = 0;
  let due = 0;

  async function read() {
    reads += 1;
    const own = reads;
    try {
      const result = await readTrash(terms, limit);
      if (own !== reads) return; // a later read has begun
      // Replacing a control while it is pressed would lose the click.
      if (JSON.stringify(result) === JSON.stringify(found)) return;
      found = result;
      const listed = new Set(found.items.map(({ id }) => id));
      for (const id of selected) if (!listed.has(id)) selected.delete(id);
      draw();
    } catch (error) {
      if (own !== reads) return;
      found = null;
      content.replaceChildren(problemNode("photos", error, read));
    }
  }

  function readSoon() {
    due ||= setTimeout(() => {
      due = 0;
      read();
    }, REFRESH_DELAY_MS);
  }

  function select(ids, on) {
    for (const id of ids) selected[on ? "add" : "delete"](id);
    draw();
  }

  function showMore() {
    limit += TRASH_PAGE;
    read();
  }

  function draw() {
    const focused = focusedIn(content);
    const { items, hasMore } = found;
    const empty = el("p", { class: "none", role: "status" }, t(hasPeriod ? "trash.noneInPeriod" : "trash.none"));
    const list = () => [
      mayEdit() && toolbar(),
      el("ul", {}, items.map(row)),
      hasMore && button(t("trash.more"), { "data-name": "more", onclick: showMore }),
    ];
    content.replaceChildren(...present(items.length ? list() : empty));
    if (!focused) return;
    /** @type {HTMLElement} */
    const same = content.querySelector(`[data-name="${focused.dataset.name}"]`);
    (same ?? heading).focus({ preventScroll: true });
  }

  function toolbar() {
    const { items, total, hasMore } = found;
    const ids = items.map(({ id }) => id);
    const all = checkbox("all", null, selected.size === ids.length, (on) => select(ids, on));
    all.indeterminate = selected.size > 0 && selected.size < ids.length;
    const restoreSelected = () => restoreEach([...selected]).then(read);
    // What is deleted while the question is open was not counted, and stays in the trash.
    const newest = Math.max(...items.map((photo) => Date.parse(photo.finished_at)));
    const counted = hasMore ? terms : { ...terms, deleted_to: new Date(newest).toISOString() };
    const restoreFound = () => confirmRestore(total, () => restoreAll(counted).then(read));
    const allText = total === null ? t("trash.restoreEverything") : t("trash.restoreAll", { n: total });
    const [text, onclick] = selected.size
      ? [t("trash.restoreSelected", { n: selected.size }), restoreSelected]
      : [allText, restoreFound];
    return el(
      "p",
      { class: "row" },
      el("label", {}, all, t("trash.selectShown")),
      button(text, { kind: "main", "data-name": "restore", onclick }, "undo"),
    );
  }

  /** @param {Api.PhotoSummary} photo */
  function row(photo) {
    const { id, filename: name } = photo;
    const facts = [
      t("trash.deletedAt", { time: dayAndTime(photo.finished_at) }),
      t("trash.until", { time: dayAndTime(photo.restorable_until) }),
      size(photo.bytes),
      !tokenOwner() && photo.owner && t("search.owner", { owner: photo.owner }),
    ];
    const choice = checkbox(`select ${id}`, t("gallery.select", { name }), selected.has(id), (on) => select([id], on));
    return el(
      "li",
      {},
      mayEdit() && el("label", {}, choice),
      el(
        "p",
        {},
        el("a", { href: `#/photos/${id}`, "data-name": `open ${id}` }, name),
        el("small", {}, facts.filter(Boolean).join(" · "), !tokenOwner() && deleters.nodeOf(photo)),
      ),
      mayEdit() &&
        button(t("trash.restore"), {
          "aria-label": t("trash.restoreNamed", { name }),
          "data-name": `restore ${id}`,
          onclick: ({ detail }) => detail < 2 && restoreEach([id]).then(read), // the next row moves under the pointer
        }),
    );
  }

  // Only loaded photos are reported as changed, and photos in the trash are never loaded.
  const subscriptions = [
    listen((changed) => [...changed].some(({ status }) => status === "deleted") && readSoon()),
    onStream("unknown", ({ type }) => ["photo.deleted", "photo.restored"].includes(type) && readSoon()),
  ];
  read();
  return {
    title: t("frame.trash"),
    node,
    left() {
      for (const unsubscribe of subscriptions) unsubscribe();
      clearTimeout(due);
      deleters.stop();
    },
  };
}

/** Who has deleted each photo. Only its status document says that, so it is read when its row comes into view. */
class Deleters {
  #nodes = new Map(); // id and revision: the node, which outlives a redraw
  #observer = new IntersectionObserver((entries) => {
    for (const { isIntersecting, target } of entries) if (isIntersecting) this.#fill(target);
  });

  /** @param {Api.PhotoSummary} photo */
  nodeOf({ id, revision }) {
    const key = `${id} ${revision}`;
    if (!this.#nodes.has(key)) {
      const node = el("span", { "data-id": id });
      this.#nodes.set(key, node);
      this.#observer.observe(node);
    }
    return this.#nodes.get(key);
  }

  stop() {
    this.#observer.disconnect();
  }

  async #fill(node) {
    this.#observer.unobserve(node);
    const photo = await fetchJson(`/status/${node.dataset.id}`).catch(() => null);
    const text = photo && deletedBy(photo);
    if (text) node.textContent = ` · ${text}`;
  }
}

const checkbox = (name, label, checked, change) =>
  el("input", {
    type: "checkbox",
    checked,
    "aria-label": label,
    "data-name": name,
    onchange: ({ currentTarget }) => change(currentTarget.checked),
  });

/** A time as the value of a `datetime-local` field. */
function localValue(time) {
  const at = new Date(time);
  return new Date(at.getTime() - at.getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 16);
}

/** The form for the period of the deletions. The URL keeps the period. */
function periodForm(terms) {
  const field = (name) => {
    const value = terms[name] && localValue(terms[name]);
    return el("label", {}, t(`trash.fields.${name}`), el("input", { type: "datetime-local", name, value }));
  };
  const onsubmit = (event) => {
    event.preventDefault();
    const query = new URLSearchParams();
    for (const [name, value] of new FormData(event.target))
      if (value) query.set(name, new Date(Date.parse(String(value)) + PERIOD[name]).toISOString());
    go(query.size ? `#/trash?${query}` : "#/trash");
  };
  return el("form", { onsubmit }, Object.keys(PERIOD).map(field), button(t("search.show"), { type: "submit" }));
}

/** Ask before restoring *n* photos (null if unknown), because others may have deleted some of them on purpose. */
function confirmRestore(n, restore) {
  const confirm = () => {
    dialog.close();
    restore();
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "restore-title", "aria-describedby": "restore-help" },
    el("h2", { id: "restore-title" }, n === null ? t("trash.questionAll") : t("trash.question", { n })),
    el("p", { id: "restore-help" }, t("trash.questionHelp")),
    el(
      "p",
      { class: "row" },
      button(t("gallery.keep"), { onclick: () => dialog.close() }),
      button(t("trash.restore"), { kind: "main", onclick: confirm }, "undo"),
    ),
  );
}
