// The dialog that rotates, flips and crops a photo, and sets its focal point.

import { h, useState } from "../../../parts/preact.js";
import { t } from "../../../parts/text.js";
import { button, count, openDialog, toast } from "../../../parts/ui.js";
import { fetchJson } from "../../../service/api.js";
import { changeSeenPicture } from "../../../service/seen-picture.js";
import { mayBeCached } from "../../../service/visibility.js";
import { CropFrame } from "./frame.js";
import {
  draftOf,
  flipped,
  requestOf,
  restored,
  rotated,
  turnedSize,
  withPoint,
  withRatio,
  withSide,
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
  const close = () => dialog.close();
  const dialog = openDialog({ class: "editor", "aria-labelledby": "editor-title" }, h(Editor, { photo, saved, close }));
}

/** The size of the result, and the changes of *draft* in words. */
function summary(draft, size) {
  const [width, height] = turnedSize(draft, size).map((side, axis) => Math.round(side * draft.crop[axis + 2]));
  const [x, y] = requestOf(draft).focal_point?.map((share) => Math.round(share * 100)) ?? [];
  const texts = [
    `${count(width)} × ${count(height)}`,
    draft.flip && t("editor.flipped"),
    draft.rotate && t("editor.rotated", { degrees: draft.rotate }),
    draft.point && t("editor.pointAt", { x, y }),
  ];
  return texts.filter(Boolean).join(" · ");
}

function Editor({ photo, saved, close }) {
  const size = photo.original_size ?? [photo.width, photo.height];
  const [draft, setDraft] = useState(() => draftOf(photo));
  const [shape, setShape] = useState(""); // one of RATIOS, or "" for a free crop
  const [problem, setProblem] = useState(null);

  /** The aspect ratio with this *name* as `resized` takes it. */
  function ratioOf(name) {
    if (!name) return 0;
    const [across, down] = name.split(":").map(Number);
    const [width, height] = turnedSize(draft, size);
    return (across * height) / (down * width);
  }

  function chooseShape({ currentTarget: { value } }) {
    setShape(value);
    if (value) setDraft(withRatio(draft, ratioOf(value)));
  }

  function togglePoint() {
    const [left, top, width, height] = draft.crop;
    setDraft(withPoint(draft, draft.point ? null : [left + width / 2, top + height / 2]));
  }

  function rotate(quarters) {
    setShape(shape.split(":").reverse().join(":"));
    setDraft(rotated(draft, quarters));
  }

  function restore() {
    setShape("");
    setDraft(restored(draft));
  }

  async function save(event) {
    event.preventDefault();
    const body = requestOf(draft);
    const before = requestOf(draftOf(photo));
    if (isSame(body, before)) return close();
    if (isSame(body.edit, before.edit)) body.edit = undefined; // rounded, it might count as a new one
    const send = (revision) => fetchJson(`/photos/${photo.id}`, { method: "PATCH", body, revision });
    try {
      const response = await changeSeenPicture(photo, send); // the draft would undo another user's crop
      close();
      toast(t("editor.saved", { name: photo.filename }));
      saved(response);
    } catch (error) {
      setProblem(t("photo.notSaved", { reason: error.message }));
    }
  }

  const labelled = (name, control) => h("label", {}, h("span", {}, t(`editor.${name}`)), control);

  function sideField(name, index) {
    const value = String(Math.round(draft.crop[index] * 1000) / 10);
    function onChange({ currentTarget: { valueAsNumber } }) {
      if (Number.isNaN(valueAsNumber)) return;
      const next = withSide(draft, index, valueAsNumber / 100);
      if (!isSame(next.crop.slice(2), draft.crop.slice(2))) setShape("");
      setDraft(next);
    }
    return labelled(
      name,
      h("input", { type: "number", min: 0, max: 100, step: "any", required: true, value, onChange }),
    );
  }

  const shapeSelect = h(
    "select",
    { value: shape, onChange: chooseShape },
    h("option", { value: "" }, t("editor.free")),
    RATIOS.map((name) => h("option", {}, name)),
  );
  return h(
    "form",
    { onSubmit: save, "data-unsaved": !isSame(requestOf(draft), requestOf(draftOf(photo))) || null },
    h("h2", { id: "editor-title" }, t("editor.title", { name: photo.filename })),
    h(CropFrame, { photo, size, draft, ratio: ratioOf(shape), change: setDraft }),
    h(
      "div",
      { class: "controls" },
      h(
        "p",
        { class: "row", "data-repeats": true },
        button(t("editor.rotateLeft"), { onClick: () => rotate(3) }, "rotate-left"),
        button(t("editor.rotateRight"), { onClick: () => rotate(1), autofocus: true }, "again"),
        button(t("editor.flip"), { onClick: () => setDraft(flipped(draft)) }, "flip"),
      ),
      labelled("ratio", shapeSelect),
      h("fieldset", {}, h("legend", {}, t("editor.crop")), SIDES.map(sideField)),
      h(
        "label",
        { class: "choice" },
        h("input", { type: "checkbox", checked: Boolean(draft.point), onChange: togglePoint }),
        h("span", {}, h("b", {}, t("editor.point")), h("small", {}, t("editor.pointHelp"))),
      ),
      h("p", { class: "soft", role: "status" }, summary(draft, size)),
      h("p", { class: "soft" }, t(photo.moderation ? "editor.helpModerated" : "editor.help")),
      mayBeCached(photo) && h("p", { class: "soft" }, t("visibility.cached")),
    ),
    h(
      "footer",
      { class: "row" },
      h("p", { class: "refusal", role: "alert" }, problem),
      button(t("editor.restore"), { kind: "quiet", onClick: restore }, "undo"),
      button(t("editor.cancel"), { onClick: close }),
      button(t("editor.save"), { kind: "main", type: "submit" }),
    ),
  );
}
