// Photo ids (UUIDv7) begin with the upload time in milliseconds, so they sort by it. Any id is a valid cursor.

const written = (hex) => hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");

/** Add a BigInt to an id. */
export const idAfter = (id, by) => written((BigInt(`0x${id.replaceAll("-", "")}`) + by).toString(16).padStart(32, "0"));

/** The timestamp of an id. */
export const timeOf = (id) => parseInt(id.replace("-", "").slice(0, 12), 16);

/** The prefix of the ids of a time, such as `019b4f2a-91c3`. */
export function idPrefix(time) {
  const hex = Math.round(time).toString(16).padStart(12, "0");
  return `${hex.slice(0, 8)}-${hex.slice(8)}`;
}
