// The dialog that rotates, flips and crops a photo, and sets its focal point.

import { t } from "../../../parts/text.js";
import { button, count, el, openDialog, toast } from "../../../parts/ui.js";
import { fetchJson } from "../../../service/api.js";
import { cropFrame } from "./frame.js";
import {
  draftOf,
  flipped,
  requestOf,
  restored,
  rotated,
  turnedSize,
  withCrop,
  withPoint,
  withRatio,
} from "./geometry.js";

const RATIOS = ["1:1", "4:3", "3:2", "16:9", "3:4", "2:3", "9:16"];
const SIDES = ["left", "top", "width", "height"];

const isSame = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/**
 * Open the editor; *saved* gets the status document of the changed photo.
 * @param {Api.StatusDocument} photo
 * @param {(photo: Api.StatusDocument) => void} saved
 */
export function openEditor(photo, saved) {
  const size = photo.original_size ?? [photo.width, photo.height];
  let draft = draftOf(photo);
  const frame = cropFrame(photo, size, { draft: () => draft, ratio, change });
  const status = el("p", { class: "soft", role: "status" });
  const problem = el("p", { class: "refusal", role: "alert" });
  const shape = el(
    "select",
    { onchange: () => ratio() && change(withRatio(draft, ratio())) },
    el("option", { value: "" }, t("editor.free")),
    RATIOS.map((name) => el("option", {}, name)),
  );
  const sides = SIDES.map((_, n) =>
    el("input", {
      type: "number",
      min: 0,
      max: 100,
      step: "any",
      required: true,
      onchange({ currentTarget: { valueAsNumber } }) {
        if (n >= 2) shape.value = "";
        if (!Number.isNaN(valueAsNumber)) change(withCrop(draft, draft.crop.with(n, valueAsNumber / 100)));
      },
    }),
  );
  const focal = el("input", {
    type: "checkbox",
    onchange() {
      const [left, top, width, height] = draft.crop;
      change(withPoint(draft, focal.checked ? [left + width / 2, top + height / 2] : null));
    },
  });

  /** The chosen aspect ratio as `resized` takes it. */
  function ratio() {
    const [across, down] = shape.value.split(":").map(Number);
    const [width, height] = turnedSize(draft, size);
    return shape.value ? (across * height) / (down * width) : 0;
  }

  function change(next) {
    draft = next;
    frame.show(draft);
    sides.forEach((input, n) => {
      input.valueAsNumber = Math.round(draft.crop[n] * 1000) / 10;
    });
    focal.checked = Boolean(draft.point);
    const [width, height] = turnedSize(draft, size).map((side, axis) => Math.round(side * draft.crop[axis + 2]));
    const [x, y] = requestOf(draft).focal_point?.map((share) => Math.round(share * 100)) ?? [];
    status.textContent = [
      `${count(width)} × ${count(height)}`,
      draft.flip && t("editor.flipped"),
      draft.rotate && t("editor.rotated", { degrees: draft.rotate }),
      draft.point && t("editor.pointAt", { x, y }),
    ]
      .filter(Boolean)
      .join(" · ");
  }

  function rotate(quarters) {
    shape.value = shape.value.split(":").reverse().join(":");
    if (shape.selectedIndex < 0) shape.value = "";
    change(rotated(draft, quarters));
  }

  function restore() {
    shape.value = "";
    change(restored(draft));
  }

  async function save(event) {
    event.preventDefault();
    const [body, before] = [requestOf(draft), requestOf(draftOf(photo))];
    if (isSame(body, before)) return dialog.close();
    if (isSame(body.edit, before.edit)) body.edit = undefined; // rounded, it might count as a new one
    try {
      const response = await fetchJson(`/photos/${photo.id}`, { method: "PATCH", body });
      dialog.close();
      toast(t("editor.saved", { name: photo.filename }));
      saved(response);
    } catch (error) {
      problem.textContent = t("photo.notSaved", { reason: error.message });
    }
  }

  const labelled = (name, control) => el("label", {}, el("span", {}, t(`editor.${name}`)), control);
  const dialog = openDialog(
    { class: "editor", "aria-labelledby": "editor-title" },
    el(
      "form",
      { onsubmit: save },
      el("h2", { id: "editor-title" }, t("editor.title", { name: photo.filename })),
      frame.node,
      el(
        "div",
        { class: "controls" },
        el(
          "p",
          { class: "row", "data-repeats": true },
          button(t("editor.rotateLeft"), { onclick: () => rotate(3) }, "rotate-left"),
          button(t("editor.rotateRight"), { onclick: () => rotate(1), autofocus: true }, "again"),
          button(t("editor.flip"), { onclick: () => change(flipped(draft)) }, "flip"),
        ),
        labelled("ratio", shape),
        el(
          "fieldset",
          {},
          el("legend", {}, t("editor.crop")),
          SIDES.map((name, n) => labelled(name, sides[n])),
        ),
        el(
          "label",
          { class: "choice" },
          focal,
          el("span", {}, el("b", {}, t("editor.point")), el("small", {}, t("editor.pointHelp"))),
        ),
        status,
        el("p", { class: "soft" }, t(photo.moderation ? "editor.helpModerated" : "editor.help")),
      ),
      el(
        "footer",
        { class: "row" },
        problem,
        button(t("editor.restore"), { kind: "quiet", onclick: restore }, "undo"),
        button(t("editor.cancel"), { onclick: () => dialog.close() }),
        button(t("editor.save"), { kind: "main", type: "submit" }),
      ),
    ),
  );
  change(draft);
}
