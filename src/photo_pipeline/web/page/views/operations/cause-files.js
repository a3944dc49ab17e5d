// The files of one cause: their uploaders, their names, and a list to copy when asking for them again.

import { h, useLayoutEffect, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, copy, listed, toast } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";

const SHOWN = 12;
const PAGE = 200;
const MAX_LENGTH = 80; // characters of metadata, which may have thousands
const ABOUT_THE_FILE = ["unreadable_image", "too_many_pixels", "memory_limit_exceeded"];
const RANDOM = /^[0-9a-f-]{16,}$/i; // a generated batch id

/** The gallery route for a cause. Where the error code is the cause, it also finds earlier failures. */
const gallery = ({ fingerprint, stage, error: { code } }) =>
  `#/photos?${new URLSearchParams(ABOUT_THE_FILE.includes(code) ? { error: code, stage } : { fingerprint })}`;

/** The path of a file as its sender knows it. */
const path = ({ folder, filename, photo_id: id }) => [folder, filename ?? id].filter(Boolean).join("/");

/** The uploader's metadata of a photo, such as "order: 7". */
const metadataText = ({ metadata = {}, batch }) =>
  [
    ...Object.entries(metadata).map(
      ([name, value]) => `${name}: ${typeof value === "object" ? JSON.stringify(value) : value}`,
    ),
    batch && !RANDOM.test(batch) && batch,
  ]
    .filter(Boolean)
    .join(", ");

const shortly = (text) => text && h("small", {}, text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH)} …` : text);

const files = (n, name) => t(name === null ? "operations.fromUnknown" : "operations.from", { n, name });

/** Whom to ask: "12 files from ada and 3 files from shop"; else the folders, if the service knows nobody. */
function senders({ uploaders = [] }, items) {
  if (uploaders.some(({ name }) => name)) return `${listed(uploaders.map((one) => files(one.photos, one.name)))}.`;
  const folders = [...new Set(items.map(({ folder }) => folder).filter(Boolean))];
  return folders.length > 0 && folders.length < 4 && t("operations.inFolders", { folders: listed(folders) });
}

/** Read up to *limit* dead letters of a cause, newest first. */
async function readItems(fingerprint, limit, cursor = null) {
  const items = [];
  do {
    const some = Math.min(PAGE, limit - items.length);
    const query = new URLSearchParams({ fingerprint, limit: `${some}`, ...(cursor && { cursor }) });
    const page = await fetchJson(`/dead?${query}`);
    items.push(...page.items);
    cursor = page.next_cursor;
  } while (cursor && items.length < limit);
  return { items: items.filter((item) => item.photo_id), cursor };
}

/** The list as text: the files of each sender below a name. */
function asText(items) {
  const bySender = Map.groupBy(items, (item) => item.uploaded_by ?? null);
  const lines = (some) => some.map((item) => [path(item), metadataText(item)].filter(Boolean).join("  ")).join("\n");
  if (bySender.size === 1 && bySender.has(null)) return lines(items);
  return [...bySender].map(([name, some]) => `${files(some.length, name)}:\n${lines(some)}`).join("\n\n");
}

export function CauseFiles({ cause, isEvent, isOpen }) {
  const { fingerprint } = cause;
  const [found, setFound] = useState(null);
  useLayoutEffect(() => {
    if (isOpen) read();
  }, [isOpen, cause.count]);

  async function read(more = false) {
    try {
      const limit = more ? PAGE : Math.max(SHOWN, found?.items.length ?? 0);
      const next = await readItems(fingerprint, limit, more ? found.cursor : null);
      setFound({ ...next, items: more ? [...found.items, ...next.items] : next.items });
    } catch (error) {
      toast(t("operations.notRead", { reason: error.message }));
    }
  }

  async function copyAll() {
    try {
      const { items } = found.cursor ? await readItems(fingerprint, Infinity) : found;
      copy(asText(items), t("operations.fileList", { n: items.length }));
    } catch (error) {
      toast(t("operations.notRead", { reason: error.message }));
    }
  }

  if (!found) return null;
  const { items, cursor } = found;
  const left = cause.count - items.length;
  const row = (item) =>
    h("li", { key: item.id }, h("a", { href: `#/photos/${item.photo_id}` }, path(item)), shortly(metadataText(item)));
  return h(
    "div",
    { class: "files" },
    h("p", { class: "senders" }, senders(cause, items)),
    h("ul", { class: "photos-of" }, items.map(row)),
    h(
      "p",
      { class: "row" },
      cursor &&
        left > 0 &&
        button(t("operations.showMore", { n: Math.min(PAGE, left) }), { onClick: () => read(true) }),
      !isEvent && cause.count > 1 && h("a", { href: gallery(cause) }, t("operations.allPhotos", { n: cause.count })),
      items.length > 0 && button(t("uploads.copyList"), { kind: "plain", onClick: copyAll }),
    ),
  );
}
