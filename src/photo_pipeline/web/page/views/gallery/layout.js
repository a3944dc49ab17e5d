// The justified layout: full rows of about equal height, split at days. It needs only the sizes of the photos.

import { t } from "../../parts/text.js";
import { day } from "../../parts/ui.js";
import { inProgress } from "../../service/photos.js";
import { dayOfPhoto, periodText } from "./terms.js";
import { isBlank } from "./tile.js";

const GAP = 4;
export const HEADING = 56;
const FOLD = 44; // pixels: the row that replaces folded photos
const SHOWN_ROWS = 2; // of photos that wait
const NARROW = 112; // pixels: a tile without a picture shows only a few words
const rowHeight = (width) => (width < 560 ? 132 : width < 1100 ? 186 : width < 1500 ? 208 : 236);

/**
 * Whether there is nothing to show yet: another client has uploaded the photo, and it has no rendition.
 * @param {Photo} photo
 */
export const waits = (photo) => inProgress(photo) && !photo.renditions.length && !photo.preview && !photo.file;

/**
 * Sections with a name, a position, and a cell for each photo; *found* photos stand together instead of by day.
 * Of many photos that wait, only some rows have cells, unless they are *unfolded*: `folds` say how many have none.
 * @param {Photo[]} photos
 */
export function layOut(photos, { found, width, now, unfolded, dateField = "created_at" }) {
  const byTaken = dateField === "taken_at";
  const sections =
    found && photos.length ? [{ name: found, date: byTaken ? "" : span(photos, dateField, now), photos, found }] : [];
  const days = new Map(); // each is formatted once: formatting a date takes longer than all the rest
  for (const photo of found ? [] : photos) {
    const key = dayOfPhoto(photo, dateField);
    if (!days.has(key)) {
      days.set(key, { ...(byTaken ? takenDay(key) : day(photo[dateField], now)), photos: [] });
      sections.push(days.get(key));
    }
    days.get(key).photos.push(photo);
  }
  let top = 0;
  for (const section of sections) {
    Object.assign(section, rows(section.photos, width, rowHeight(width), unfolded));
    section.top = top;
    section.height = HEADING + section.inner + 8;
    top += section.height;
  }
  return sections;
}

const takenDay = (value) => ({ name: value ? periodText(value) : t("gallery.undated"), date: "" });

export const foundTitle = (photos, { complete, total }) =>
  complete || total
    ? t("common.photos", { n: complete ? photos.length : Math.max(photos.length, total) })
    : t("gallery.moreThan", { n: photos.length });

function span(photos, dateField, now) {
  const ends = [photos[0], photos.at(-1)].map((photo) => Date.parse(photo[dateField]));
  const [first, last] = [Math.min(...ends), Math.max(...ends)].map((at) => day(at, now));
  return last.name === first.name ? last.name : t("gallery.span", { first: first.name, last: last.name });
}

function rows(photos, width, wanted, unfolded) {
  const cells = [];
  const folds = [];
  let top = 0;
  let row = [];
  let sum = 0; // of the aspect ratios in the row
  let waiting = 0; // rows
  let fold = null;
  const heightOf = (shapes, n) => (width - GAP * (n - 1)) / shapes;
  const close = (height) => {
    let left = 0;
    for (const photo of row) {
      const own = shape(photo, wanted) * height;
      cells.push({ photo, ratio: ratioOf(photo), n: cells.length, left, top, width: own, height });
      left += own + GAP;
    }
    top += height + GAP;
    waiting = row.every(waits) ? waiting + 1 : 0;
    row = [];
    sum = 0;
  };
  const end = () => {
    const full = heightOf(sum, row.length);
    // The last row is filled, too, if that makes it only a little higher.
    if (row.length) close(full <= wanted * 1.25 ? full : wanted);
  };
  photos.forEach((photo, n) => {
    if (fold && waits(photo)) {
      fold.n += 1;
      return;
    }
    if (fold) waiting = 0;
    fold = null;
    const own = shape(photo, wanted);
    const [before, after] = [heightOf(sum, row.length), heightOf(sum + own, row.length + 1)];
    // A row is full when one more photo would make it lower than wanted by more than it is higher now.
    if (row.length && after < wanted && before - wanted < wanted - after) close(before);
    if (!unfolded && waiting >= SHOWN_ROWS && !row.length && waits(photo) && photos[n + 1] && waits(photos[n + 1])) {
      fold = { top, n: 1 };
      folds.push(fold);
      top += FOLD + GAP;
      return;
    }
    row.push(photo);
    sum += own;
    if (heightOf(sum, row.length) <= wanted) close(heightOf(sum, row.length));
  });
  end();
  return { cells, folds, inner: top - GAP };
}

/** The clamped aspect ratio of a tile; null if it has no picture. */
const ratioOf = (photo) => (isBlank(photo) ? null : Math.min(2.2, Math.max(0.66, photo.width / photo.height)));

/** A tile without a picture is as narrow as its text allows. */
const shape = (photo, height) => ratioOf(photo) ?? NARROW / height;

/** Whether a photo needs another place than its *cell*, which is undefined while the photo is folded. */
export const needsLayout = (photo, cell) => (cell ? cell.ratio !== ratioOf(photo) : !waits(photo));
