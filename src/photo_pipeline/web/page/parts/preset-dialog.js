// The dialog that asks for the preset to reprocess photos with.

import { presets } from "../service/presets.js";
import { t } from "./text.js";
import { button, el, openDialog } from "./ui.js";

const written = ({ name, description = "" }) =>
  description ? `${name}: ${description}` : name || t("gallery.ownPreset");

/** Open the dialog. *present* is the preset that all photos share, else ""; *begin* gets another one's name, or "". */
export function openPresetDialog(title, present, begin) {
  const all = presets();
  const options = all.some(({ name }) => name === present) ? all : [{ name: present }, ...all];
  const preset = el(
    "select",
    { id: "again-preset" },
    options.map((one) => el("option", { value: one.name, selected: one.name === present }, written(one))),
  );
  const submit = (event) => {
    event.preventDefault();
    dialog.close();
    begin(preset.value === present ? "" : preset.value);
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "again-title" },
    el("h2", { id: "again-title" }, title),
    el("p", {}, t("photo.againHelp")),
    el(
      "form",
      { onsubmit: submit },
      el("p", { class: "field" }, el("label", { for: "again-preset" }, t("photo.preset")), preset),
      el("p", { class: "row" }, button(t("photo.again"), { kind: "main", type: "submit", autofocus: true })),
    ),
  );
}
