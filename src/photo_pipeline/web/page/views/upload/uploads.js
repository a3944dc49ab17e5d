// The list of the latest batches.

import { useMount } from "../../parts/hooks.js";
import { h, useRef, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { button, emptyView } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { may } from "../../service/session.js";
import { choose } from "../../uploads/choose.js";
import { problemCounts, title } from "../../uploads/messages.js";
import { records } from "../../uploads/records.js";
import { UploadView } from "./upload.js";

/**
 * `#/uploads`, `#/uploads/latest` and `#/uploads/ID`.
 * @param {Route} route
 */
export const UploadsView = ({ id }) =>
  id && id !== "latest" ? h(UploadView, { id }) : h(BatchList, { opensLatest: Boolean(id) });

function BatchList({ opensLatest }) {
  const root = useRef(null);
  const [{ batches, cursor }, setList] = useState({ batches: null, cursor: null });
  const open = (id) => location.replace(`#/uploads/${id}`);

  useTitle(t("uploads.latest"));
  useMount(() => {
    const [latest] = records();
    if (opensLatest && latest) open(latest.id);
    else readMore();
  });

  async function readMore() {
    const query = new URLSearchParams({ limit: "50", ...(cursor && { cursor }) });
    // An earlier release has no such list, and some keys may not read it: then there are those of this browser.
    const page = await fetchJson(`/batches?${query}`, { quiet: true }).catch(() => ({ items: [] }));
    if (!root.current) return;
    if (opensLatest && page.items.length) return open(page.items[0].id);
    const more = withOwnRecords(page.items, !cursor && !page.next_cursor);
    setList({ batches: [...(batches ?? []), ...more], cursor: page.next_cursor });
  }

  const rows = batches?.map(row).filter(Boolean);
  const article = (...children) => h("article", { ref: root, class: "upload latest" }, ...children);
  if (rows?.length === 0) {
    const action = button(t("uploads.choosePhotos"), { kind: "main", onClick: () => choose() }, "upload");
    return article(emptyView("upload", t("uploads.none"), t("uploads.noneHelp"), may("upload") && action));
  }
  return article(
    h("h1", {}, t("uploads.latest")),
    h("ul", {}, rows),
    cursor && button(t("uploads.more"), { kind: "more", onClick: readMore }),
  );
}

/** Add what only this browser knows to *items*: refused files, and further batches if the list *isComplete*. */
function withOwnRecords(items, isComplete) {
  const own = records();
  const refusedOf = (id) => own.find((record) => record.id === id)?.refused.length ?? 0;
  const listed = items.map((item) => ({ ...item, at: Date.parse(item.created_at), refused: refusedOf(item.id) }));
  const unlisted = own.filter(({ id }) => isComplete && !items.some((item) => item.id === id));
  const others = unlisted.map(({ id, at, refused }) => ({ id, at, photos: {}, by: [], refused: refused.length }));
  return [...listed, ...others].sort((a, b) => b.at - a.at);
}

function row({ id, at, photos, by, refused }) {
  const { done = 0, failed = 0, queued = 0, processing = 0 } = photos;
  const work = queued + processing;
  const n = done + work + failed;
  if (!n && !refused) return null; // all of them are deleted
  const states = [
    done > 0 && t("uploads.processed", { n: done }),
    work > 0 && t("uploads.inWork", { n: work }),
    ...problemCounts(failed, refused),
    by.length > 0 && t("uploads.sentBy", { names: by.join(", ") }),
  ];
  return h(
    "li",
    {},
    h(
      "a",
      { class: "way", href: `#/uploads/${encodeURIComponent(id)}` },
      h("b", {}, title(n, at)),
      h("span", {}, states.filter(Boolean).join(" · ")),
    ),
  );
}
