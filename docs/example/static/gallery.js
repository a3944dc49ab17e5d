import { offerCover } from "./cover.js";
import { showPrivacy } from "./privacy.js";
import { call, service, upload } from "./service.js";
import { showVerdict } from "./verdict.js";

const WIDTHS = [384, 640, 828, 1200];

const gallery = document.querySelector("#gallery");
const more = document.querySelector("#more");
const message = document.querySelector("#message");
const progress = document.querySelector("progress");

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
  if (photo.creator) figure.querySelector("span").textContent = `Photo: ${photo.creator}`;
  figure.querySelector("[name=delete]").onclick = () => {
    if (confirm(`Delete ${photo.filename}?`)) call(`/photos/${photo.id}`, "DELETE").then(() => figure.remove(), report);
  };
  showVerdict(figure, photo);
  const showChanged = (changed) => figure.replaceWith(card(changed));
  showPrivacy(figure, photo, showChanged, report);
  offerCover(figure, photo, showChanged, report);
  return figure;
}

async function add(file) {
  message.textContent = `Uploading ${file.name}…`;
  await upload(file, "gallery", (share) => {
    progress.value = share;
    if (share < 1) return;
    message.textContent = `Processing ${file.name}…`;
    progress.removeAttribute("value");
  });
}

function report(error) {
  message.textContent = error.message;
}

document.querySelector("#files").onchange = async ({ target }) => {
  const problems = [];
  target.disabled = true;
  progress.hidden = false;
  for (const file of target.files) {
    await add(file).catch((error) => problems.push(`${file.name}: ${error.message}`));
  }
  message.textContent = problems.join("\n");
  progress.hidden = true;
  Object.assign(target, { disabled: false, value: "" });
  show().catch(report);
};

show().catch(report);
