// The list of the latest batches.

import { t } from "../../parts/text.js";
import { button, el, emptyView, present } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { choose } from "../../uploads/choose.js";
import { title } from "../../uploads/messages.js";
import { records } from "../../uploads/records.js";
import { uploadView } from "./upload.js";

/** `#/uploads`, `#/uploads/latest` and `#/uploads/ID`. */
export const uploadsView = (_, id) => (id && id !== "latest" ? uploadView(id) : latestView(id));

function latestView(leave) {
  const list = el("ul", {});
  const node = el("article", { class: "upload latest" }, el("h1", {}, t("uploads.latest")), list);
  const own = new Map(records().map((record) => [record.id, record]));
  const open = (id) => location.replace(`#/uploads/${id}`);

  async function read(cursor) {
    const query = new URLSearchParams({ limit: "50", ...(cursor && { cursor }) });
    // An earlier release has no such list, and some keys may not read it: then there are those of this browser.
    const { items, next_cursor: next } = await fetchJson(`/batches?${query}`, { quiet: true }).catch(() => ({
      items: [],
    }));
    if (!node.isConnected) return;
    if (leave && items.length) return open(items[0].id);
    const found = items.map((item) => ({ ...item, at: Date.parse(item.created_at), ...refusedHere(item.id) }));
    const others =
      next || cursor
        ? []
        : [...own.values()].map(({ id, at, refused }) => ({ id, at, photos: {}, by: [], refused: refused.length }));
    const rows = [...found, ...others].sort((a, b) => b.at - a.at).map(row);
    list.append(...present(rows));
    node.querySelector(".more")?.remove();
    if (next) node.append(button(t("uploads.more"), { kind: "more", onclick: () => read(next) }));
    if (!list.childNodes.length)
      node.replaceChildren(
        emptyView(
          "upload",
          t("uploads.none"),
          t("uploads.noneHelp"),
          button(t("uploads.choosePhotos"), { kind: "main", onclick: () => choose() }, "upload"),
        ),
      );
  }

  const refusedHere = (id) => {
    const refused = own.get(id)?.refused.length ?? 0;
    own.delete(id);
    return { refused };
  };

  return {
    title: t("uploads.latest"),
    node,
    shown() {
      const [latest] = records();
      if (leave && latest) open(latest.id);
      else read();
    },
  };
}

function row({ id, at, photos, by, refused }) {
  const { done = 0, failed = 0, queued = 0, processing = 0 } = photos;
  const [work, bad] = [queued + processing, failed + refused];
  const n = done + work + bad;
  if (!n) return null; // all of them are deleted
  const states = [
    done > 0 && t("uploads.processed", { n: done }),
    work > 0 && t("uploads.inWork", { n: work }),
    bad > 0 && t("uploads.bad", { n: bad }),
    by.length > 0 && t("uploads.sentBy", { names: by.join(", ") }),
  ];
  return el(
    "li",
    {},
    el(
      "a",
      { class: "way", href: `#/uploads/${encodeURIComponent(id)}` },
      el("b", {}, title(n, at)),
      el("span", {}, present(states).join(" · ")),
    ),
  );
}
