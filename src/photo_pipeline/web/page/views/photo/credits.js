// The title of a photo, who took it, when and with which camera, and who owns it.

import { format, t } from "../../parts/text.js";
import { el } from "../../parts/ui.js";
import { galleryUrl } from "../../service/lists.js";
import { tokenOwner } from "../../service/session.js";

const filterLink = (kind, value) => el("a", { href: galleryUrl([{ kind, value }]) }, value);

/** The local time of the shot, whatever the browser's time zone. A bare midnight stands for a whole day. */
function takenText(takenAt) {
  const timeStyle = takenAt.endsWith("T00:00:00") ? undefined : "short";
  const at = new Date(`${takenAt.slice(0, 19)}Z`);
  return format("DateTimeFormat", { dateStyle: "long", timeStyle, timeZone: "UTC" }).format(at);
}

/** Many models repeat the make: "NIKON CORPORATION" builds the "NIKON D750". */
function cameraText({ make = null, model = null, lens = null }) {
  const repeated = make && model?.toLowerCase().startsWith(make.split(" ")[0].toLowerCase());
  return [[!repeated && make, model].filter(Boolean).join(" "), lens].filter(Boolean).join(", ");
}

/** @param {Partial<Omit<Api.StatusDocument, "stages" | "renditions">>} photo */
export function credits({ title, creator, taken_at: takenAt, camera, owner }) {
  const rows = Object.entries({
    title,
    creator: creator?.split("; ").map((name, n) => [n > 0 && "; ", filterLink("creator", name)]),
    taken: takenAt && el("time", { datetime: takenAt }, takenText(takenAt)),
    camera: camera && cameraText(camera),
    owner: owner && !tokenOwner() && filterLink("owner", owner),
  }).filter(([, value]) => value);
  const row = ([name, value]) => [el("dt", {}, t(`photo.credits.${name}`)), el("dd", {}, el("bdi", {}, value))];
  return rows.length > 0 && el("dl", { class: "credits" }, rows.map(row));
}
