// The list of the latest batches.

import { useMount, useReader } from "../../parts/hooks.js";
import { h, useRef, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { button, emptyView } from "../../parts/ui.js";
import { onCounts } from "../../service/counts.js";
import { readItems } from "../../service/pages.js";
import { may } from "../../service/session.js";
import { choose } from "../../uploads/choose.js";
import { problemCounts, title } from "../../uploads/messages.js";
import { records } from "../../uploads/records.js";
import { UploadView } from "./upload.js";

const PAGE = 50;

/**
 * `#/uploads`, `#/uploads/latest` and `#/uploads/ID`.
 * @param {Route} route
 */
export const UploadsView = ({ id }) =>
  id && id !== "latest" ? h(UploadView, { id }) : h(BatchList, { opensLatest: Boolean(id) });

function BatchList({ opensLatest }) {
  const root = useRef(null);
  const [limit, setLimit] = useState(PAGE);
  const [found, read] = useReader(readBatches, [limit]);
  const { batches, hasMore } = found ?? {};
  const open = (id) => location.replace(`#/uploads/${id}`);

  useTitle(t("uploads.latest"));
  useMount(() => onCounts(read));

  async function readBatches() {
    const [own] = records();
    if (opensLatest && own) return open(own.id);
    // Some keys may not read this list: then there are the batches of this browser.
    const page = await readItems("/batches", {}, limit).catch(() => null);
    if (!page && found) return found;
    const { items = [], hasMore = false } = page ?? {};
    if (opensLatest && items.length && root.current) return open(items[0].id);
    return { batches: withOwnRecords(items, !hasMore), hasMore };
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
    hasMore && button(t("uploads.more"), { kind: "more", onClick: () => setLimit(limit + PAGE) }),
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
    { key: id },
    h(
      "a",
      { class: "way", href: `#/uploads/${encodeURIComponent(id)}` },
      h("b", {}, title(n, at)),
      h("span", {}, states.filter(Boolean).join(" · ")),
    ),
  );
}
