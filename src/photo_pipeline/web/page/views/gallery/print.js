// A contact sheet: every photo of the list, or every selected one, small and with its name.

import { h, render } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { toast } from "../../parts/ui.js";
import { apiUrl } from "../../service/api.js";
import { held, rendition } from "../../service/photos.js";
import { described } from "./tile.js";

const MAX_PHOTOS = 1000;
const WIDTH = 320; // pixels: sharp at five in a row
const TIMEOUT_MS = 10_000;

function figure(photo) {
  const found = !held(photo) && photo.renditions.length > 0 && rendition(photo, WIDTH);
  const image = found && h("img", { src: apiUrl(found.url), alt: described(photo) });
  return h("figure", {}, h("div", {}, image), h("figcaption", {}, photo.filename));
}

/** Insert the sheet that is printed. */
function makeSheet(photos) {
  removeSheet();
  const sheet = document.createElement("div");
  sheet.className = "sheet";
  render(photos.slice(0, MAX_PHOTOS).map(figure), sheet);
  document.body.append(sheet);
  return sheet;
}

const removeSheet = () => document.querySelector(".sheet")?.remove();

/** Print once the pictures have loaded: browsers do not wait for them. */
export function printSheet(photos) {
  const images = [...makeSheet(photos).querySelectorAll("img")];
  const late = new Promise((resolve) => setTimeout(resolve, TIMEOUT_MS));
  if (images.some((image) => !image.complete)) toast(t("gallery.printing"));
  Promise.race([Promise.all(images.map((image) => image.decode().catch(() => {}))), late]).then(() => window.print());
  return true;
}

/** Make a sheet of *current* when the user prints from the browser's menu; return a function that unsubscribes. */
export function whenPrinted(current) {
  const before = () => document.querySelector(".sheet") ?? makeSheet(current());
  addEventListener("beforeprint", before);
  addEventListener("afterprint", removeSheet);
  return () => {
    removeEventListener("beforeprint", before);
    removeEventListener("afterprint", removeSheet);
    removeSheet();
  };
}
