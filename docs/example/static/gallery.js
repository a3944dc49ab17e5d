import { offerCover } from "./cover.js";
import { showPrivacy } from "./privacy.js";
import { processed } from "./progress.js";
import { call, service, upload } from "./service.js";
import { showVerdict } from "./verdict.js";

const WIDTHS = [384, 640, 828, 1200];

const gallery = document.querySelector("#gallery");
const input = document.querySelector("#files");
const more = document.querySelector("#more");
const message = document.querySelector("#message");
const uploads = document.querySelector("#uploads");

async function show(query = "") {
  const { items, next_cursor } = await call(`/photos?preset=gallery&status=done${query}`);
  gallery.replaceChildren(...(query ? gallery.children : []), ...items.map(card));
  more.hidden = !next_cursor;
  more.onclick = () => show(`&cursor=${next_cursor}`).catch(report);
}

function card(photo) {
  const figure = document.querySelector("#card").content.firstElementChild.cloneNode(true);
  const image = figure.querySelector("img");
  figure.querySelector("a").href = `/photos/${photo.id}`;
  // The version changes with the pictures, so no cache has an old picture under these URLs.
  const crop = (width) => `${service}/photos/${photo.id}/w${width}-4x3?v=${photo.picture_version} ${width}w`;
  image.srcset = WIDTHS.map(crop).join(", ");
  image.alt = photo.alt_text ?? photo.filename;
  if (photo.placeholder) image.style.backgroundImage = `url(${photo.placeholder})`;
  image.onload = () => image.style.removeProperty("background-image");
  figure.querySelector("[name=delete]").onclick = () => {
    if (confirm(`Delete ${photo.filename}?`)) call(`/photos/${photo.id}`, "DELETE").then(() => figure.remove(), report);
  };
  showVerdict(figure, photo);
  const showChanged = (changed) => figure.replaceWith(card(changed));
  showPrivacy(figure, photo, showChanged, report);
  offerCover(figure, photo, showChanged, report);
  return figure;
}

/** Shows a file's progress in a row of its own, which stays only if something fails. */
async function add(file, fields) {
  const row = document.querySelector("#upload").content.firstElementChild.cloneNode(true);
  const progress = row.querySelector("progress");
  row.prepend(file.name);
  uploads.append(row);
  try {
    // One upload at a time leaves the browser's other connections to the pictures.
    const id = await navigator.locks.request("upload", () =>
      upload(file, "gallery", fields, (share) => (progress.value = share)),
    );
    progress.removeAttribute("value");
    gallery.prepend(card(await processed(id)));
    row.remove();
  } catch (error) {
    progress.replaceWith(`: ${error.message}`);
  }
}

function report(error) {
  message.textContent = error.message;
}

function addChosenFiles() {
  const licence = document.querySelector("#licence").value;
  for (const file of input.files) add(file, { licence });
  input.value = "";
}

input.onchange = addChosenFiles;
await show().catch(report);
addChosenFiles(); // on a slow connection, the user may be faster than this script
