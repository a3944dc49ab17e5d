// Link formats: URLs of pictures as lines, Markdown, HTML or CSV.

import { publicUrl } from "../service/api.js";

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

/** All sizes of a picture, so that browsers load the one that fits. Signed URLs expire, so they stay out. */
function srcset(photo, picture) {
  const same = photo.renditions.filter(
    (one) =>
      kind(one) === kind(picture) &&
      one.format === picture.format &&
      Math.abs(one.width / one.height - picture.width / picture.height) < 0.02 &&
      !one.url.includes("sig="),
  );
  const widths = new Map(same.map((one) => [one.width, `${publicUrl(one.url)} ${one.width}w`]));
  if (widths.size < 2) return "";
  const sorted = [...widths].sort(([a], [b]) => a - b).map(([, text]) => text);
  return ` srcset="${html(sorted.join(", "))}" sizes="(max-width: ${picture.width}px) 100vw, ${picture.width}px"`;
}

/** Each format turns pairs of a photo and its picture into text. The keys are stored in browsers. */
export const FORMS = {
  addresses: (pairs) => pairs.map(([, { url }]) => publicUrl(url)).join("\n"),
  markdown: (pairs) => pairs.map(([photo, { url }]) => `![${markdown(photo.alt_text)}](${publicUrl(url)})`).join("\n"),
  html: (pairs) =>
    pairs
      .map(
        ([photo, picture]) =>
          `<img src="${html(publicUrl(picture.url))}"${srcset(photo, picture)} alt="${html(photo.alt_text)}"` +
          ` width="${picture.width}" height="${picture.height}" loading="lazy">`,
      )
      .join("\n"),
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
