// Access to localStorage. Some private windows refuse it; then nothing is stored.

/** The string that is stored under a name, or null. */
export function rememberedString(name) {
  try {
    return localStorage.getItem(name);
  } catch {
    return null;
  }
}

/** The JSON value that is stored under a name, else *otherwise*. */
export function remembered(name, otherwise) {
  try {
    return JSON.parse(rememberedString(name)) ?? otherwise;
  } catch {
    return otherwise;
  }
}

export function remember(name, value) {
  try {
    localStorage.setItem(name, typeof value === "string" ? value : JSON.stringify(value));
  } catch {
    /* storage is refused or full */
  }
}
