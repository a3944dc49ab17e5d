// The presets, with their stages in order.

import { fetchJson } from "./api.js";

/** @type {Partial<Api.PresetsDocument>} These values apply until the API has responded. */
let known = { presets: [], max_upload_bytes: Infinity, aspect_ratios: [] };
export const presets = () => known.presets;
export const maxUploadBytes = () => known.max_upload_bytes;
export const aspectRatios = () => known.aspect_ratios;
export async function readPresets() {
  known = await fetchJson("/presets");
}

/** The built-in stages. */
export const BUILT_IN_STAGES = { resize: 0, watermark: 0, detect: 0 };

/**
 * The stages of a photo from a list, which names only the current one.
 * @param {Partial<Photo>} photo
 * @returns {Photo["stages"]}
 */
export function stagesOf({ preset, status, stage }) {
  const names = Object.keys(presets().find(({ name }) => name === preset)?.stages ?? BUILT_IN_STAGES);
  const current = status === "done" ? names.length : Math.max(0, names.indexOf(stage));
  return Object.fromEntries(names.map((name, n) => [name, n < current ? "done" : "pending"]));
}
