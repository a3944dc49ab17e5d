// The trash view: deleted photos as a list, because their pictures are not served.

import { useFocusFallback, useLoaded, useMount } from "../parts/hooks.js";
import { deletedBy } from "../parts/messages.js";
import { h, useRef, useState } from "../parts/preact.js";
import { problemNode } from "../parts/problem.js";
import { restoreAll, restoreEach } from "../parts/restore.js";
import { t } from "../parts/text.js";
import { useTitle } from "../parts/title.js";
import { button, dayAndTime, go, openDialog, size, whenVisible } from "../parts/ui.js";
import { fetchJson } from "../service/api.js";
import { listen } from "../service/photos.js";
import { mayEdit, tokenOwner, trashMs } from "../service/session.js";
import { onStream } from "../service/stream.js";
import { readTrash, TRASH_PAGE } from "../service/trash.js";

const REFRESH_DELAY_MS = 1000; // batches the changes of a job
const MINUTE_MS = 60_000;
/** The terms of a period, each with what it adds to the chosen minute: the last minute is included. */
const PERIOD = { deleted_from: 0, deleted_to: MINUTE_MS - 1 };

/** @param {Route} route */
export function TrashView({ query }) {
  const terms = Object.fromEntries([...query].filter(([name, value]) => name in PERIOD && Date.parse(value)));
  const hasPeriod = Object.keys(terms).length > 0;
  const [limit, setLimit] = useState(TRASH_PAGE);
  const [reads, setReads] = useState(0);
  const read = () => setReads((count) => count + 1);
  const { found, error } = useLoaded(() => readOrFail(terms, limit), [limit, reads]) ?? {};
  const [checked, setChecked] = useState(new Set()); // keys of rows; they outlive a failed read
  const root = useRef(null);

  useTitle(t("frame.trash"));
  useMount(() => onTrashChanges(read));
  useFocusFallback(root, () => root.current.querySelector("h1").focus({ preventScroll: true }));

  function content() {
    if (error) return problemNode("photos", error, read);
    if (!found) return null;
    if (!found.items.length)
      return h("p", { class: "none", role: "status" }, t(hasPeriod ? "trash.noneInPeriod" : "trash.none"));
    return [
      h(TrashList, { found, terms, read, checked, setChecked }),
      found.hasMore && button(t("trash.more"), { onClick: () => setLimit(limit + TRASH_PAGE) }),
    ];
  }

  return h(
    "article",
    { ref: root, class: "trash" },
    h("h1", { tabindex: -1 }, t("frame.trash")),
    h("p", { class: "soft" }, t(trashMs() ? "trash.help" : "trash.off")),
    periodForm(terms),
    h("div", {}, content()),
  );
}

async function readOrFail(terms, limit) {
  try {
    return { found: await readTrash(terms, limit) };
  } catch (error) {
    return { error };
  }
}

/** Call *read* soon after photos were deleted or restored; return a function that unsubscribes. */
function onTrashChanges(read) {
  let due = 0;
  function readSoon() {
    due ||= setTimeout(() => {
      due = 0;
      read();
    }, REFRESH_DELAY_MS);
  }
  // Only loaded photos are reported as changed, and photos in the trash are never loaded.
  const subscriptions = [
    listen((changed) => [...changed].some(({ status }) => status === "deleted") && readSoon()),
    onStream("unknown", ({ type }) => ["photo.deleted", "photo.restored"].includes(type) && readSoon()),
  ];
  return () => {
    for (const unsubscribe of subscriptions) unsubscribe();
    clearTimeout(due);
  };
}

/** A photo that was restored and deleted again gets a new row, which is not selected. */
const rowKey = ({ id, finished_at: deletedAt }) => `${id} ${deletedAt}`;

function TrashList({ found: { items, total, hasMore }, terms, read, checked, setChecked }) {
  const selected = items.filter((photo) => checked.has(rowKey(photo)));

  function select(photos, on) {
    const next = new Set(checked);
    for (const key of photos.map(rowKey)) {
      if (on) next.add(key);
      else next.delete(key);
    }
    setChecked(next);
  }

  const restore = (photos) => restoreEach(photos.map(({ id }) => id)).then(read);

  function restoreFound() {
    // What is deleted while the question is open was not counted, and stays in the trash.
    const newest = Math.max(...items.map((photo) => Date.parse(photo.finished_at)));
    const counted = hasMore ? terms : { ...terms, deleted_to: new Date(newest).toISOString() };
    confirmRestore(total, () => restoreAll(counted).then(read));
  }

  function toolbar() {
    const n = selected.length;
    const all = checkbox({ checked: n === items.length, indeterminate: n > 0 && n < items.length }, (on) =>
      select(items, on),
    );
    const allText = total === null ? t("trash.restoreEverything") : t("trash.restoreAll", { n: total });
    return h(
      "p",
      { class: "row" },
      h("label", {}, all, t("trash.selectShown")),
      n > 0
        ? button(t("trash.restoreSelected", { n }), { kind: "main", onClick: () => restore(selected) }, "undo")
        : button(allText, { kind: "main", onClick: restoreFound }, "undo"),
    );
  }

  /** @param {Api.PhotoSummary} photo */
  function row(photo) {
    const { id, filename: name } = photo;
    const key = rowKey(photo);
    const facts = [
      t("trash.deletedAt", { time: dayAndTime(photo.finished_at) }),
      t("trash.until", { time: dayAndTime(photo.restorable_until) }),
      size(photo.bytes),
      !tokenOwner() && photo.owner && t("search.owner", { owner: photo.owner }),
    ];
    const label = t("gallery.select", { name });
    const choice = checkbox({ checked: checked.has(key), "aria-label": label }, (on) => select([photo], on));
    return h(
      "li",
      { key },
      mayEdit() && h("label", {}, choice),
      h(
        "p",
        {},
        h("a", { href: `#/photos/${id}` }, name),
        h("small", {}, facts.filter(Boolean).join(" · "), !tokenOwner() && h(Deleter, { key: photo.revision, id })),
      ),
      mayEdit() &&
        button(t("trash.restore"), {
          "aria-label": t("trash.restoreNamed", { name }),
          onClick: ({ detail }) => detail < 2 && restore([photo]), // the next row moves under the pointer
        }),
    );
  }

  return [mayEdit() && toolbar(), h("ul", {}, items.map(row))];
}

/** Who has deleted a photo. Only its status document says that, so it is read when its row comes into view. */
function Deleter({ id }) {
  const ref = useRef(null);
  const [photo, setPhoto] = useState(null);
  useMount(() => whenVisible(ref.current, () => fetchJson(`/status/${id}`).then(setPhoto, () => {})));
  const text = photo && deletedBy(photo);
  return h("span", { ref }, text && ` · ${text}`);
}

const checkbox = (props, change) => h("input", { type: "checkbox", ...props, onChange: () => change(!props.checked) });

/** A time as the value of a `datetime-local` field. */
function localValue(time) {
  const at = new Date(time);
  return new Date(at.getTime() - at.getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 16);
}

/** The form for the period of the deletions. The URL keeps the period. */
function periodForm(terms) {
  const field = (name) => {
    const defaultValue = terms[name] && localValue(terms[name]);
    return h("label", {}, t(`trash.fields.${name}`), h("input", { type: "datetime-local", name, defaultValue }));
  };
  const onSubmit = (event) => {
    event.preventDefault();
    const query = new URLSearchParams();
    for (const [name, value] of new FormData(event.target))
      if (value) query.set(name, new Date(Date.parse(String(value)) + PERIOD[name]).toISOString());
    go(query.size ? `#/trash?${query}` : "#/trash");
  };
  return h("form", { onSubmit }, Object.keys(PERIOD).map(field), button(t("search.show"), { type: "submit" }));
}

/** Ask before restoring *n* photos (null if unknown), because others may have deleted some of them on purpose. */
function confirmRestore(n, restore) {
  const confirm = () => {
    dialog.close();
    restore();
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "restore-title", "aria-describedby": "restore-help" },
    h("h2", { id: "restore-title" }, n === null ? t("trash.questionAll") : t("trash.question", { n })),
    h("p", { id: "restore-help" }, t("trash.questionHelp")),
    h(
      "p",
      { class: "row" },
      button(t("gallery.keep"), { onClick: () => dialog.close() }),
      button(t("trash.restore"), { kind: "main", onClick: confirm }, "undo"),
    ),
  );
}
