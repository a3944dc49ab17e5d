// Convert the editable fields of a photo to the text that the user edits, and back.

const tidy = (text) => text.replace(/\s+/g, " ").trim();
const isObject = (value) => value?.constructor === Object;

/** Keywords are separated by commas, or by semicolons if one contains a comma. */
const joinKeywords = (words) =>
  words.some((word) => word.includes(",")) ? words.join("; ") + (words.length > 1 ? "" : ";") : words.join(", ");

const splitKeywords = (text) =>
  text
    .split(text.includes(";") ? ";" : ",")
    .map(tidy)
    .filter(Boolean);

/** Return *keywords*, followed by the *added* ones that they do not have in upper or lower case. */
export function addKeywords(keywords, added) {
  const all = [...keywords];
  for (const word of added) if (!all.some((known) => known.toLowerCase() === word.toLowerCase())) all.push(word);
  return all;
}

/** The JSON merge patch (RFC 7396) that turns the object *before* into *after*. */
function mergePatch(before, after) {
  const removed = Object.keys(before).filter((key) => !Object.hasOwn(after, key));
  const changed = Object.entries(after)
    .filter(([key, value]) => JSON.stringify(value) !== JSON.stringify(before[key]))
    .map(([key, value]) => [key, isObject(value) && isObject(before[key]) ? mergePatch(before[key], value) : value]);
  return Object.fromEntries([...removed.map((key) => [key, null]), ...changed]);
}

function hasRoundedNumber(value) {
  if (value && typeof value === "object") return Object.values(value).some(hasRoundedNumber);
  return Number.isInteger(value) && !Number.isSafeInteger(value);
}

function parseObject(text) {
  try {
    const value = JSON.parse(text.trim() || "{}");
    return isObject(value) ? value : text;
  } catch {
    return text;
  }
}

/** The text for the field *name* of a status document. */
export function fieldText(photo, name) {
  const value = photo[name] ?? photo.details?.[name];
  if (!value) return "";
  if (name === "keywords") return joinKeywords(value);
  if (name === "taken_at") return value.replace(/T00:00:00$/, "").replace("T", " "); // a bare midnight is a whole day
  if (name === "metadata") return Object.keys(value).length ? JSON.stringify(value, null, 2) : "";
  return value;
}

/** The value that *text* stands for. Invalid metadata stays a string, which the API refuses. */
export function fieldValue(text, name) {
  if (name === "keywords") return splitKeywords(text);
  return name === "metadata" ? parseObject(text) : tidy(text) || null;
}

export const isSameText = (a, b, name) => JSON.stringify(fieldValue(a, name)) === JSON.stringify(fieldValue(b, name));

/** Whether two changes of the text *before* overwrite each other. Changes of different keys of the metadata do not. */
export function areRivals(before, one, other, name) {
  const [mine, theirs] = [one, other].map((text) => fieldValue(text, name));
  if (!isObject(mine) || !isObject(theirs)) return true;
  const changed = mergePatch(parseObject(before), theirs);
  return Object.keys(mergePatch(parseObject(before), mine)).some((key) => Object.hasOwn(changed, key));
}

/**
 * The value to send when the user has changed the text *before* to *text*. For metadata, that is only the difference,
 * so that keys which a program has written meanwhile stay, and so do 64-bit numbers, which JavaScript rounds.
 */
export function fieldChange(before, text, name) {
  const value = fieldValue(text, name);
  if (!isObject(value)) return value;
  const patch = mergePatch(parseObject(before), value);
  return hasRoundedNumber(patch) ? text : patch;
}
