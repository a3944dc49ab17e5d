// Pending uploads, kept in IndexedDB so that a reload loses nothing.
// The last files are stored with their bytes and resume by themselves; the user chooses the others again.

import { tokenOwner } from "../service/session.js";

const TOGETHER = 25; // files in a transaction, if there is no room for all
const MAX_KEPT_BYTES = 256e6; // per batch: copying more would slow it down
const MAX_AGE_MS = 24 * 3600e3; // of stored bytes: the service keeps an Idempotency-Key for as long
const MAX_NAME_AGE_MS = 30 * MAX_AGE_MS;
const RESPONSE_TIMEOUT_MS = 400;
const MAX_OPENING_MS = 10_000; // some versions of Safari never respond

/** The id of this tab, which survives a reload. */
let tab;
function nameTab(name) {
  tab = name ?? crypto.getRandomValues(new Uint32Array(2)).join("-");
  try {
    sessionStorage.tab = tab;
  } catch {
    /* a browser that refuses storage */
  }
}
try {
  nameTab(sessionStorage.tab);
} catch {
  nameTab();
}

const others = new Set(); // open tabs
const channel = new BroadcastChannel("photo-pipeline");
channel.onmessage = ({ data }) => (data ? others.add(data) : channel.postMessage(tab));

const opened = new Promise((resolve, reject) => {
  const request = indexedDB.open("photo-pipeline", 1);
  request.onupgradeneeded = () => request.result.createObjectStore("uploads", { keyPath: "key" });
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});
const openingLimit = new Promise((resolve) => setTimeout(resolve, MAX_OPENING_MS, null));

/**
 * Resolve to whether the database is open. Uploads wait for that, because a reload would lose their names before.
 * After the limit they begin without it, and their entries are written if it opens later.
 */
export const isStorageOpen = async () => Boolean(await Promise.race([opened, openingLimit]).catch(() => null));

async function change(work) {
  try {
    // Waiting for the disk takes three times as long, and helps only if the whole machine stops.
    const transaction = (await opened).transaction("uploads", "readwrite", { durability: "relaxed" });
    const result = work(transaction.objectStore("uploads"));
    return await new Promise((resolve, reject) => {
      transaction.oncomplete = () => resolve(result?.result);
      transaction.onabort = () => reject(transaction.error);
    });
  } catch {
    return undefined;
  }
}

const names = new Map(); // key: a file of this tab without its bytes

/** Write all *entries* or none; return whether it succeeded. The browser finishes it even after a reload. */
const write = async (entries) =>
  Boolean(
    await change((store) => {
      for (const entry of entries) store.put(entry);
      store.transaction.commit?.();
      return { result: true };
    }),
  );

/**
 * Remember files with their bytes; return those of which only the names fit.
 *
 * All writes are requested at once, before any other work, because a reload may come at any moment. The browser then finishes
 * the transaction that has begun, but drops those that wait for it.
 */
export async function remember(uploads) {
  const entries = uploads.map(({ key, file, preset, isPrivate, folder, batch }, n) => {
    const { name, size, lastModified: modified } = file;
    const fields = { batch: batch.id, preset, isPrivate, folder };
    return { key, ...fields, owner: tokenOwner(), tab, at: Date.now(), n, name, size, modified };
  });
  const withBytes = (from, to) =>
    entries.slice(from, to).map((entry, n) => ({ ...entry, file: uploads[from + n].file }));
  let bytes = 0;
  const overflows = ({ file }) => {
    bytes += file.size;
    return bytes > MAX_KEPT_BYTES;
  };
  const fitting = uploads.findLastIndex(overflows) + 1;
  entries.forEach((entry) => names.set(entry.key, entry));
  write(entries);
  const unkept = uploads.slice(0, fitting);
  const written = write(withBytes(fitting));
  if (!(await isStorageOpen())) return uploads;
  if (await written) return unkept;
  // Those that are sent last need it most.
  for (let end = uploads.length; end > fitting; end -= TOGETHER) {
    const from = Math.max(fitting, end - TOGETHER);
    if (!(await write(withBytes(from, end)))) unkept.push(...uploads.slice(from, end));
  }
  return unkept;
}

/** Keep only the name of a file that has arrived or was refused, so that it is not sent again with the missing ones. */
export const finish = (key) => names.has(key) && write([{ ...names.get(key), over: true }]);

export const forgetUploads = (entries) => change((store) => entries.forEach(({ key }) => store.delete(key)));

// Read before this page remembers files of its own.
const before = change((store) => store.getAll());

/** Return the entries of this tab from before a reload, and of closed tabs; `over` marks those that need no upload. */
export async function interrupted() {
  const all = (await before) ?? [];
  if (!all.length) return [];
  channel.postMessage(null);
  await new Promise((resolve) => setTimeout(resolve, RESPONSE_TIMEOUT_MS));
  if (others.has(tab)) nameTab(); // this tab is a duplicate of an open one
  const age = ({ at }) => Date.now() - at;
  forgetUploads(all.filter((entry) => age(entry) > MAX_NAME_AGE_MS));
  // A sleeping tab does not reply. The service accepts each key once, so both tabs may upload its files.
  const left = all.filter(
    (entry) => age(entry) <= MAX_NAME_AGE_MS && !others.has(entry.tab) && entry.owner === tokenOwner(),
  );
  const own = left.map((entry) => ({ ...entry, tab, file: age(entry) > MAX_AGE_MS ? undefined : entry.file }));
  const changed = own.filter(({ file }, n) => left[n].tab !== tab || left[n].file !== file);
  if (changed.length) await write(changed);
  own.forEach((entry) => names.set(entry.key, { ...entry, file: undefined }));
  return own.sort((a, b) => a.at - b.at || a.n - b.n);
}

/** Delete the entries of this tab's batches that have no file left to send. */
export async function tidy() {
  const own = ((await change((store) => store.getAll())) ?? []).filter((entry) => entry.tab === tab);
  const open = new Set(own.filter(({ over }) => !over).map(({ batch }) => batch));
  forgetUploads(own.filter(({ batch }) => !open.has(batch)));
}
