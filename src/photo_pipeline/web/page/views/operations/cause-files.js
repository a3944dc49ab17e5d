// The files of one cause: their uploaders, their names, and a list to copy when asking for them again.

import { useReader } from "../../parts/hooks.js";
import { h, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, copy, listed, toast } from "../../parts/ui.js";
import { ownerText } from "../../service/owners.js";
import { readItems } from "../../service/pages.js";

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

/** The items by who can send their files again: the owner, else the key or the user that has uploaded them. */
const bySender = (items) =>
  Map.groupBy(items, ({ owner, uploaded_by: by }) => (owner ? ownerText(owner) : (by ?? null)));

/** Whom to ask: "12 files from ada and 3 files from shop"; else the folders, if the service knows nobody. */
function senders({ uploaders = [] }, { items, hasMore }) {
  if (items.some(({ owner }) => owner)) {
    if (hasMore) return null; // the API counts only by uploader, and each row names its owner
    return `${listed([...bySender(items)].map(([name, some]) => files(some.length, name)))}.`;
  }
  if (uploaders.some(({ name }) => name)) return `${listed(uploaders.map((one) => files(one.photos, one.name)))}.`;
  const folders = [...new Set(items.map(({ folder }) => folder).filter(Boolean))];
  return folders.length > 0 && folders.length < 4 && t("operations.inFolders", { folders: listed(folders) });
}

/** Read up to *limit* dead letters of a cause, newest first. */
async function readLetters(fingerprint, limit) {
  const { items, hasMore } = await readItems("/dead", { fingerprint }, limit);
  return { items: items.filter((item) => item.photo_id), hasMore };
}

/** The list as text: the files of each sender below a name. */
function asText(items) {
  const groups = bySender(items);
  const lines = (some) => some.map((item) => [path(item), metadataText(item)].filter(Boolean).join("  ")).join("\n");
  if (groups.size === 1 && groups.has(null)) return lines(items);
  return [...groups].map(([name, some]) => `${files(some.length, name)}:\n${lines(some)}`).join("\n\n");
}

export function CauseFiles({ cause, isEvent, isOpen }) {
  const { fingerprint } = cause;
  const [limit, setLimit] = useState(SHOWN);
  const [found] = useReader(readShown, [isOpen, limit, cause.count, cause.example]);

  async function readShown() {
    try {
      return isOpen ? await readLetters(fingerprint, limit) : found;
    } catch (error) {
      toast(t("operations.notRead", { reason: error.message }));
      return found;
    }
  }

  async function copyAll() {
    try {
      const { items } = found.hasMore ? await readLetters(fingerprint, Infinity) : found;
      copy(asText(items), t("operations.fileList", { n: items.length }));
    } catch (error) {
      toast(t("operations.notRead", { reason: error.message }));
    }
  }

  if (!found) return null;
  const { items, hasMore } = found;
  const left = cause.count - items.length;
  const row = (item) =>
    h(
      "li",
      { key: item.id },
      h("a", { href: `#/photos/${item.photo_id}` }, path(item)),
      item.owner && shortly(ownerText(item.owner)),
      shortly(metadataText(item)),
    );
  return h(
    "div",
    { class: "files" },
    h("p", { class: "senders" }, senders(cause, found)),
    h("ul", { class: "photos-of" }, items.map(row)),
    h(
      "p",
      { class: "row" },
      hasMore &&
        left > 0 &&
        button(t("operations.showMore", { n: Math.min(PAGE, left) }), { onClick: () => setLimit(limit + PAGE) }),
      !isEvent && cause.count > 1 && h("a", { href: gallery(cause) }, t("operations.allPhotos", { n: cause.count })),
      items.length > 0 && button(t("uploads.copyList"), { kind: "plain", onClick: copyAll }),
    ),
  );
}
