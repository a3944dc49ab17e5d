// What the server and the browser provide to the modules under test: locales, a location and a clock.

import { readdirSync, readFileSync } from "node:fs";
import { mock } from "node:test";

process.env.TZ = "Europe/Madrid"; // not UTC, so that local days differ from those of the API

globalThis.LANGUAGES = {};
const locales = new URL(import.meta.resolve("#page/locales"));
for (const file of readdirSync(locales))
  LANGUAGES[file.replace(".json", "")] = JSON.parse(readFileSync(new URL(`${locales}/${file}`), "utf8"));
LANGUAGES.en.labels = {}; // the models' own names are English

globalThis.addEventListener = () => {}; // no test sends events to the window
globalThis.location = new URL("https://example.com/prefix/#/photos");
Object.defineProperty(navigator, "languages", { value: ["en"] });

/** Tuesday, 22 December 2026. */
export const NOW = Date.parse("2026-12-22T12:00:00+01:00");
mock.timers.enable({ apis: ["Date"], now: NOW });
