// The photos in the trash as tiles, and the buttons that restore them or remove them for good.

import { useMount } from "../../parts/hooks.js";
import { deletedBy } from "../../parts/messages.js";
import { Owner } from "../../parts/owner.js";
import { h, useRef, useState } from "../../parts/preact.js";
import { confirmRestore, restoreAll, restoreEach } from "../../parts/restore.js";
import { parts, t } from "../../parts/text.js";
import { button, classes, dayAndTime, size, whenVisible } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { mayEdit, tokenOwner } from "../../service/session.js";
import { DeletedTile } from "../gallery/tile.js";
import { confirmEmptying, mayEmpty } from "./emptying.js";
import { trashUrl } from "./filters.js";

/** A photo that was restored and deleted again gets a new tile, which is not selected. */
const tileKey = ({ id, finished_at: deletedAt }) => `${id} ${deletedAt}`;

export function TrashList({ found, terms, read, checked, setChecked }) {
  const { items, total } = found;
  const selected = items.filter((photo) => checked.has(tileKey(photo)));

  function select(photos, on) {
    const next = new Set(checked);
    for (const key of photos.map(tileKey)) {
      if (on) next.add(key);
      else next.delete(key);
    }
    setChecked(next);
  }

  const restore = (photos) => restoreEach(photos.map(({ id }) => id)).then(read);

  function restoreFound() {
    confirmRestore(total, terms, () => restoreAll(countedTerms(terms, found)).then(read));
  }

  function buttonsOfAll() {
    const restoreText = total === null ? t("trash.restoreEverything") : t("trash.restoreAll", { n: total });
    const emptyText = t(Object.keys(terms).length ? "trash.empty.matches" : "trash.empty.all");
    const empty = () => confirmEmptying(countedTerms(terms, found), total, read);
    return buttons(emptyText, empty, restoreText, restoreFound);
  }

  function buttonsOfSelection() {
    const n = selected.length;
    const empty = () => confirmEmptying(selected, n, read);
    return buttons(t("trash.empty.selected", { n }), empty, t("trash.restoreSelected", { n }), () => restore(selected));
  }

  function toolbar() {
    const n = selected.length;
    const all = checkbox({ checked: n === items.length, indeterminate: n > 0 && n < items.length }, (on) =>
      select(items, on),
    );
    return h(
      "p",
      { class: "row actions-of-trash" },
      h("label", {}, all, t("trash.selectShown")),
      n > 0 ? buttonsOfSelection() : buttonsOfAll(),
    );
  }

  /** @param {Api.PhotoSummary} photo */
  function item(photo) {
    const { id, filename: name, owner } = photo;
    const key = tileKey(photo);
    const isChecked = checked.has(key);
    const label = t("gallery.select", { name });
    const choice = checkbox({ checked: isChecked, "aria-label": label }, (on) => select([photo], on));
    return h(
      "li",
      { key },
      h(
        "div",
        { class: classes("cell", isChecked && "selected") },
        h(DeletedTile, { photo }),
        mayEdit() && h("label", { class: "ring" }, choice),
      ),
      h(
        "p",
        {},
        h("span", {}, t("trash.deletedAt", { time: dayAndTime(photo.finished_at) })),
        h("span", {}, t("trash.until", { time: dayAndTime(photo.restorable_until) })),
        h("span", {}, size(photo.bytes), !tokenOwner() && h(Deleter, { key: photo.revision, id })),
        !tokenOwner() &&
          owner &&
          h("a", { href: trashUrl({ ...terms, owner }) }, parts("search.owner", { owner: h(Owner, { id: owner }) })),
      ),
      mayEdit() &&
        button(t("trash.restore"), {
          "aria-label": t("trash.restoreNamed", { name }),
          onClick: ({ detail }) => detail < 2 && restore([photo]), // the next tile moves under the pointer
        }),
    );
  }

  return [mayEdit() && toolbar(), h("ul", {}, items.map(item))];
}

const buttons = (emptyText, empty, restoreText, restore) => [
  mayEmpty() && button(emptyText, { kind: "risky", onClick: empty }, "trash"),
  button(restoreText, { kind: "main", onClick: restore }, "undo"),
];

/** Narrow *terms* to the photos that were counted: what is deleted while a question is open stays in the trash. */
function countedTerms(terms, { items, hasMore, readAt }) {
  const newest = items.reduce((latest, photo) => Math.max(latest, Date.parse(photo.finished_at)), 0);
  const counted = hasMore ? Math.max(newest, readAt) : newest; // a later page may have a later deletion
  if (Date.parse(terms.deleted_to) < counted) return terms;
  return { ...terms, deleted_to: new Date(counted).toISOString() };
}

/** Who has deleted a photo. Only its status document says that, so it is read when its tile comes into view. */
function Deleter({ id }) {
  const ref = useRef(null);
  const [photo, setPhoto] = useState(null);
  useMount(() => whenVisible(ref.current, () => fetchJson(`/status/${id}`).then(setPhoto, () => {})));
  const text = photo && deletedBy(photo);
  return h("span", { ref }, text && ` · ${text}`);
}

const checkbox = (props, change) => h("input", { type: "checkbox", ...props, onChange: () => change(!props.checked) });
