// Link formats: URLs of pictures as lines, Markdown, HTML or CSV.

import { publicUrl } from "../service/api.js";
import { isSigned } from "../service/visibility.js";

/** The variant of a rendition, without its size: "1280-watermarked" and "640-watermarked" are of one kind. */
const kind = ({ name }) => name.match(/(-watermarked)?(-blurred)?$/)[0];

const plain = (text) => (text ?? "").replace(/\s+/g, " ").trim();
const html = (text) => plain(text).replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);
const markdown = (text) => plain(text).replace(/[\\[\]*_`<>!]/g, "\\$&");

/**
 * A value of CSV. Spreadsheets run what begins like a formula, so it gets an apostrophe, which marks text. Those that
 * split at ";" or tabs ignore our quotes, so a cell may also begin after one of these or after a line break.
 */
function csv(value) {
  const text = String(value ?? "").replace(/^(?=[\t\r])|(^|[;\t\r\n])(?=[ "]*[=+\-@])/g, "$1'");
  return /[",\n\r]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** An `<img>` element that shows *picture*. Browsers load the one of its *sizes*, each `{url, width}`, that fits. */
export function imageTag(photo, picture, sizes) {
  const { url, width, height } = picture;
  const srcset = sizes.map((one) => `${publicUrl(one.url)} ${one.width}w`).join(", ");
  const responsive = ` srcset="${html(srcset)}" sizes="(max-width: ${width}px) 100vw, ${width}px"`;
  return (
    `<img src="${html(publicUrl(url))}"${sizes.length > 1 ? responsive : ""} alt="${html(photo.alt_text)}"` +
    ` width="${width}" height="${height}" style="max-width: 100%; height: auto" loading="lazy">`
  );
}

/** The renditions that differ from *picture* only in size, smallest first. Signed URLs expire, so they stay out. */
export function renditionSizes(photo, picture) {
  const same = photo.renditions.filter(
    (one) =>
      kind(one) === kind(picture) &&
      one.format === picture.format &&
      Math.abs(one.width / one.height - picture.width / picture.height) < 0.02 &&
      !isSigned(one.url),
  );
  return [...new Map(same.map((one) => [one.width, one])).values()].sort((a, b) => a.width - b.width);
}

/**
 * The on-demand sizes of a photo, smallest first: those of `srcset_auto`, or their crops to a *ratio* such as "16:9".
 * @param {Api.StatusDocument} photo
 */
export function onDemandSizes(photo, ratio = "") {
  const [across, down] = ratio ? ratio.split(":").map(Number) : [photo.width, photo.height];
  const sized = (url, width) => ({ url, width, height: Math.max(1, Math.round((width * down) / across)) });
  const whole = (photo.srcset_auto?.split(", ") ?? [])
    .map((entry) => entry.split(" "))
    .map(([url, width]) => sized(url, parseInt(width, 10)));
  if (!ratio || !whole.length) return whole;
  // Pictures are never enlarged, so the height of the largest size can limit the width of a crop.
  const height = Math.round((whole.at(-1).width * photo.height) / photo.width);
  const widest = Math.floor((height * across) / down) || 1;
  // The `v` of an uncropped size does not cover the focal point.
  const cropped = (url) => `${url.split("?")[0]}-${across}x${down}?v=${photo.picture_version}`;
  return whole
    .filter((_, n) => n === 0 || whole[n - 1].width < widest)
    .map(({ url, width }) => sized(cropped(url), Math.min(width, widest)));
}

/** Each format turns pairs of a photo and its picture into text. The keys are stored in browsers. */
export const FORMS = {
  addresses: (pairs) => pairs.map(([, { url }]) => publicUrl(url)).join("\n"),
  markdown: (pairs) => pairs.map(([photo, { url }]) => `![${markdown(photo.alt_text)}](${publicUrl(url)})`).join("\n"),
  html: (pairs) => pairs.map(([photo, picture]) => imageTag(photo, picture, renditionSizes(photo, picture))).join("\n"),
  csv: (pairs) =>
    [
      ["file", "address", "alt_text", "width", "height"],
      ...pairs.map(([photo, { url, width, height }]) => [
        photo.filename,
        publicUrl(url),
        photo.alt_text,
        width,
        height,
      ]),
    ]
      .map((row) => row.map(csv).join(","))
      .join("\n"),
};
