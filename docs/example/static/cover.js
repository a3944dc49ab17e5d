import { call, service } from "./service.js";

const dialog = document.querySelector("#cover");
const image = dialog.querySelector("img");
const marker = dialog.querySelector("mark");
const submit = dialog.querySelector("[value=cover]");

let region = null; // left, top, width and height, as fractions of the picture

/** Lets the user cover a region of the photo. `onChange` gets the photo when its new pictures are ready. */
export function offerCover(figure, photo, onChange, onError) {
  const button = figure.querySelector("[name=cover]");
  button.hidden = !photo.renditions.length;
  button.onclick = () => {
    // The regions refer to the whole picture, and not to the card's crop. This preset crops no rendition.
    const [largest] = photo.renditions.toSorted((a, b) => b.width - a.width);
    image.src = new URL(largest.url, service);
    mark(null);
    dialog.onsubmit = ({ submitter }) => {
      if (submitter === submit) cover(figure, photo).then(onChange, onError);
    };
    dialog.showModal();
  };
}

async function cover(figure, photo) {
  figure.inert = true;
  try {
    // With If-Match, the service refuses the region if the photo was rotated or replaced meanwhile.
    await call(`/photos/${photo.id}/cover`, "POST", { regions: [region] }, { "If-Match": `"${photo.revision}"` });
    const covered = await call(`/status/${photo.id}?wait=45`);
    if (covered.status !== "done") throw new Error(covered.error?.message ?? "Not ready yet. Reload the page later.");
    return covered;
  } finally {
    figure.inert = false;
  }
}

function mark(box) {
  region = box;
  submit.disabled = !(box?.[2] > 0 && box?.[3] > 0);
  const [left, top, width, height] = (box ?? [0, 0, 0, 0]).map((fraction) => `${fraction * 100}%`);
  Object.assign(marker.style, { left, top, width, height });
}

function pointOf({ offsetX, offsetY }) {
  const point = [offsetX / image.width, offsetY / image.height];
  return point.map((fraction) => Math.min(Math.max(fraction, 0), 1));
}

image.onpointerdown = (down) => {
  const [x1, y1] = pointOf(down);
  image.setPointerCapture(down.pointerId);
  image.onpointermove = (move) => {
    const [x2, y2] = pointOf(move);
    mark([Math.min(x1, x2), Math.min(y1, y2), Math.abs(x2 - x1), Math.abs(y2 - y1)]);
  };
};
image.onlostpointercapture = () => {
  image.onpointermove = null;
};
