// The server replaces this module with one that contains the files of locales/.

/** @type {Record<string, any>} The texts of each language, by its code. */
export const LANGUAGES = {};
