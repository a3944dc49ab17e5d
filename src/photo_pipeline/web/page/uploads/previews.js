// Thumbnails of files that are uploading. The files themselves would be decoded in full, again and again.

import { report } from "../service/photos.js";

const WIDTH = 640;
const AT_ONCE = 2;

const wanted = new Set();
let making = 0;

/**
 * Make the thumbnail of an upload that has come near the viewport.
 * @param {Photo} photo
 */
export function showPreview(photo) {
  if (!photo.file || photo.preview) return;
  wanted.add(photo);
  makeNext();
}

async function makeNext() {
  const [photo] = wanted;
  if (!photo || making === AT_ONCE) return;
  wanted.delete(photo);
  making += 1;
  try {
    const bitmap = await createImageBitmap(photo.file, { resizeWidth: WIDTH, resizeQuality: "medium" });
    const canvas = new OffscreenCanvas(bitmap.width, bitmap.height);
    canvas.getContext("2d").drawImage(bitmap, 0, 0);
    bitmap.close();
    const picture = await canvas.convertToBlob({ type: "image/webp", quality: 0.8 });
    if (photo.file) photo.preview = URL.createObjectURL(picture);
    report(photo);
  } catch {
    /* a format that this browser cannot show, such as HEIC: the tile has its name */
  }
  making -= 1;
  makeNext();
}

/**
 * Read width and height from the file's header.
 * @param {Photo} photo
 */
export async function measure(photo) {
  const image = new Image();
  const url = URL.createObjectURL(photo.file);
  await new Promise((resolve) => {
    image.onload = image.onerror = resolve;
    image.src = url;
  });
  if (image.naturalWidth) [photo.width, photo.height] = [image.naturalWidth, image.naturalHeight];
  URL.revokeObjectURL(url);
}
