// The title of a photo, who took it, when and with which camera, and who owns it.

import { h } from "../../parts/preact.js";
import { format, t } from "../../parts/text.js";
import { button } from "../../parts/ui.js";
import { galleryUrl } from "../../service/lists.js";
import { may, mayEdit, tokenOwner } from "../../service/session.js";
import { askOwner } from "./owner.js";

export const filterLink = (kind, value, text = value) => h("a", { href: galleryUrl([{ kind, value }]) }, text);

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

/**
 * Users who may edit see the credits in fields instead.
 * @param {Partial<Omit<Api.StatusDocument, "stages" | "renditions">>} photo
 * @param {(document: Api.StatusDocument) => void} [saved] With this callback, operators can change the owner.
 */
export function credits(photo, saved) {
  const { title, creator, copyright, taken_at: takenAt, camera, owner } = photo;
  const editable = {
    title,
    creator: creator?.split("; ").map((name, n) => [n > 0 && "; ", filterLink("creator", name)]),
    copyright,
    taken_at: takenAt && h("time", { datetime: takenAt }, takenText(takenAt)),
  };
  const change = { kind: "plain", "aria-label": t("photo.owner.title") };
  const changeOwner =
    saved && may("operate") && button(t("photo.owner.change"), { ...change, onClick: () => askOwner(photo, saved) });
  const ownerName = owner ? filterLink("owner", owner) : changeOwner && t("photo.owner.none");
  const rows = [
    ...(mayEdit() ? [] : Object.entries(editable).map(([name, value]) => [t(`photo.texts.${name}.name`), value])),
    [t("photo.credits.camera"), camera && cameraText(camera)],
    [t("photo.credits.owner"), !tokenOwner() && ownerName, changeOwner],
  ].filter(([, value]) => value);
  const row = ([name, value, action]) => [h("dt", {}, name), h("dd", {}, h("bdi", {}, value), action)];
  return rows.length > 0 && h("dl", { class: "credits" }, rows.map(row));
}
