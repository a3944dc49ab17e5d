// Compact lists of file names: "IMG_2077 to IMG_2079".

const RANGE = 3; // consecutive names, as cameras give them

const withoutExtension = (name) => name.replace(/\.[a-z][a-z0-9]{1,4}$/i, "");

function numbered(name) {
  const plain = withoutExtension(name);
  const [, before, digits] = plain.match(/^(.*?)(\d{1,15})$/s) ?? [];
  return {
    name,
    plain,
    before,
    digits,
    next: digits && before + String(Number(digits) + 1).padStart(digits.length, "0"),
  };
}

/**
 * Return the names in order, consecutive ones as pairs of the first name and the last number. Extensions are
 * dropped, except from single names if *whole*: there they show the type of the file.
 */
export function ranges(names, whole = false) {
  const sorted = names.map(numbered).sort((a, b) => a.plain.localeCompare(b.plain, "en", { numeric: true }));
  const rows = [];
  for (const name of sorted) {
    const row = rows.at(-1);
    if (row?.at(-1).next === name.plain) row.push(name);
    else rows.push([name]);
  }
  return rows.flatMap((row) =>
    row.length < RANGE ? row.map(({ name, plain }) => [whole ? name : plain]) : [[row[0].plain, row.at(-1).digits]],
  );
}
