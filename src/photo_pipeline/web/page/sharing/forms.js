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

/** The rendition that an uncropped on-demand size is made from: the API gives both URLs the same version. */
function sourceOf({ renditions }, url) {
  const versionOf = (address) => address.match(/[?&]v=(\w+)/)?.[1];
  return renditions.findLast((one) => versionOf(one.url) === versionOf(url));
}

/**
 * The on-demand sizes of a photo, smallest first: those of `srcset_auto`, or their crops to a *ratio* such as "16:9".
 * Each names its `source`, a rendition.
 * @param {Api.StatusDocument} photo
 */
export function onDemandSizes(photo, ratio = "") {
  const [across, down] = ratio ? ratio.split(":").map(Number) : [photo.width, photo.height];
  const heightOf = (width) => Math.max(1, Math.round((width * down) / across));
  const whole = (photo.srcset_auto?.split(", ") ?? []).map((entry) => {
    const [url, descriptor] = entry.split(" ");
    const width = parseInt(descriptor, 10);
    return { url, width, height: heightOf(width), source: sourceOf(photo, url) };
  });
  if (!ratio || !whole.length) return whole;
  // Pictures are never enlarged, so the height of the largest size can limit the width of a crop.
  const maxHeight = Math.round((whole.at(-1).width * photo.height) / photo.width);
  const widest = Math.floor((maxHeight * across) / down) || 1;
  function crop(size) {
    const width = Math.min(size.width, widest);
    const height = heightOf(width);
    const { source } = whole.find((one) => one.width >= width && one.source.height >= height) ?? whole.at(-1);
    // The `v` of an uncropped size does not cover the focal point.
    const url = `${size.url.split("?")[0]}-${across}x${down}?v=${photo.picture_version}`;
    return { url, width, height, source, isCrop: true };
  }
  return whole.filter((_, n) => n === 0 || whole[n - 1].width < widest).map(crop);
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
