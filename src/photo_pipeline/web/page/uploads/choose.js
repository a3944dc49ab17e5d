// Sources of files: the file chooser, drag and drop, folders and the clipboard.

import { h, render } from "../parts/preact.js";
import { t } from "../parts/text.js";
import { button, go, isForDialog, linkButton, openDialog, toast } from "../parts/ui.js";
import { presets } from "../service/presets.js";
import { may } from "../service/session.js";
import { newBatch } from "./batches.js";
import { recall } from "./missing.js";
import { privacyOption, uploadsPrivately } from "./privacy.js";
import { enqueue, folderOf, setPath } from "./queue.js";

/** The extensions of the supported formats; other files in a folder are skipped. */
const EXTENSIONS = [
  "jpg jpeg jpe jfif jif mpo",
  "png apng",
  "webp",
  "gif",
  "tif tiff btf",
  "bmp dib",
  "avif avifs",
  "heic heif hif heics heifs",
  "jp2 jpx jpf j2k j2c jpc",
  "jxl",
  "dng",
].flatMap((suffixes) => suffixes.split(" "));

let picked = null;

/** The name of the preset for new uploads. A key may allow only one, which is then its default. */
const preset = () =>
  (presets().find(({ name }) => name === picked) ?? presets().find((one) => one.default))?.name ?? "default";

/** Open the chooser for files, or for a folder. */
export function choose(folder = false) {
  if (may("upload")) pickFiles({ folder, multiple: true }, (files) => (folder ? accept([], files) : accept(files)));
}

/** Open the browser's file dialog, and call *picked* with the files. */
export function pickFiles({ folder = false, multiple = false }, picked) {
  const input = Object.assign(document.createElement("input"), {
    type: "file",
    multiple,
    accept: folder ? "" : "image/*,.heic,.heif,.avif,.jp2,.tif,.tiff,.jxl,.dng",
    webkitdirectory: folder,
    hidden: true,
  });
  // Attach it, because Safari garbage-collects an input that nothing refers to.
  document.getElementById("layer").append(input);
  input.addEventListener("change", () => {
    picked([...input.files]);
    input.remove();
  });
  input.addEventListener("cancel", () => input.remove());
  input.click();
}

const isHidden = ({ name }) => name.startsWith("."); // .DS_Store and the like
const isPhoto = ({ name }) => EXTENSIONS.includes(name.split(".").at(-1).toLowerCase());
const isRaw = ({ name }) => /\.dng$/i.test(name);
/** What the files of one shot share. A Pixel writes X.RAW-01.COVER.jpg and X.RAW-02.ORIGINAL.dng. */
const shotOf = (file) => `${folderOf(file)}/${file.name.toLowerCase().replace(/\.(raw-\d\d\..*|[^.]*)$/, "")}`;

/** Sort the *files* of folders into `photos`, and the `skipped` names: videos, notes, the raw file of a RAW+JPEG pair. */
function sortOut(files) {
  const developed = new Set(files.filter((file) => isPhoto(file) && !isRaw(file)).map(shotOf));
  const isWanted = (file) => isPhoto(file) && !(isRaw(file) && developed.has(shotOf(file)));
  const others = files.filter((file) => !isWanted(file) && !isHidden(file));
  const skipped = others.map((file) => `${folderOf(file)}/${file.name}`);
  return { photos: files.filter(isWanted), skipped };
}

/** Upload single *files*, and the photos among those *inFolders*. */
async function accept(files, inFolders = []) {
  const { photos, skipped } = sortOut(inFolders);
  const chosen = [...files, ...photos].filter((file) => !isHidden(file));
  if (!chosen.length) return toast(t("uploads.noPhoto"));
  let latest = null;
  for (const [batch, uploads] of await recall(chosen, preset(), uploadsPrivately())) {
    latest = batch ?? newBatch(uploads.length);
    enqueue(latest, uploads);
  }
  latest?.skip(skipped);
  if (location.hash.startsWith("#/uploads")) latest && go(`#/uploads/${latest.id}`);
  else if (!["", "#/", "#/photos"].includes(location.hash)) location.hash = "#/photos";
  window.scrollTo(0, 0);
}

/* The menu beside the upload button: folder upload, privacy and preset. */

export function openMenu(near) {
  const option = ({ name, description }) =>
    h(
      "label",
      {},
      h("input", {
        type: "radio",
        name: "preset",
        value: name,
        checked: name === preset(),
        onChange: () => {
          picked = name;
        },
      }),
      h("span", {}, h("b", {}, name), h("small", {}, description)),
    );
  const act = (folder) => () => {
    menu.close();
    choose(folder);
  };
  const menu = openDialog(
    {
      class: "menu",
      "aria-label": t("frame.upload"),
      onClose: () => {
        near.setAttribute("aria-expanded", "false");
        near.focus();
      },
    },
    button(t("uploads.choosePhotos"), { kind: "quiet wide", onClick: act(false) }, "upload"),
    button(t("uploads.chooseFolder"), { kind: "quiet wide", onClick: act(true) }, "folder"),
    linkButton(t("uploads.latest"), "#/uploads", { class: "button quiet wide", onClick: () => menu.close() }, "photos"),
    privacyOption(),
    h("fieldset", {}, h("legend", {}, t("uploads.preset")), presets().map(option)),
  );
  near.setAttribute("aria-expanded", "true");
}

/* Files can be dropped or pasted anywhere. */

/** The hint that covers the page while *n* files are dragged over it. */
function dropHint(n) {
  const text = t("uploads.drop", { n });
  const withPreset = t("uploads.withPreset", { name: preset() });
  const hint = uploadsPrivately() ? `${t("visibility.private")} · ${withPreset}` : withPreset;
  return h("section", { class: "drop", "aria-label": text }, h("p", {}, h("b", {}, text), h("span", {}, hint)));
}

export function acceptDrops() {
  const layer = document.getElementById("drop");
  let depth = 0; // the browser reports every element that is entered and left
  const on = (name, act) =>
    addEventListener(name, (event) => {
      if ([...(event.dataTransfer?.types ?? [])].includes("Files")) act(event);
    });
  on("dragenter", ({ dataTransfer }) => {
    depth += 1;
    if (may("upload")) render(dropHint(dataTransfer.items.length), layer);
  });
  on("dragover", (event) => event.preventDefault());
  on("dragleave", () => {
    depth -= 1;
    if (depth <= 0) render(null, layer);
  });
  on("drop", async (event) => {
    event.preventDefault();
    depth = 0;
    render(null, layer);
    if (!may("upload")) return;
    const { single, inFolders } = await everyFile(event.dataTransfer);
    accept(single, inFolders);
  });
  addEventListener("paste", (event) => {
    const files = [...(event.clipboardData?.files ?? [])];
    if (may("upload") && files.length && !isForDialog(event)) accept(files);
  });
}

/** The dropped files: `single` ones, and those `inFolders`. */
async function everyFile({ items, files }) {
  // Only folders and unknown formats have no type; asking about every file would take seconds for a thousand.
  const entries = [...items]
    .filter(({ kind, type }) => kind === "file" && !type)
    .map((item) => item.webkitGetAsEntry?.());
  const folders = entries.filter((entry) => entry?.isDirectory);
  const single = [...files].filter((file) => !folders.some(({ name }) => name === file.name));
  const inFolders = [];
  const walk = async (entry) => {
    if (entry.isFile) {
      const file = await new Promise((resolve, reject) => entry.file(resolve, reject));
      setPath(file, entry.fullPath);
      return inFolders.push(file);
    }
    const reader = entry.createReader();
    const next = () => new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    for (let some = await next(); some.length; some = await next()) for (const one of some) await walk(one);
  };
  for (const folder of folders) await walk(folder);
  return { single, inFolders };
}
