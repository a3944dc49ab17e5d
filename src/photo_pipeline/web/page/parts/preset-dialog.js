// The dialog that asks for the preset to reprocess photos with.

import { presets } from "../service/presets.js";
import { h } from "./preact.js";
import { t } from "./text.js";
import { button, openDialog } from "./ui.js";

const written = ({ name, description = "" }) =>
  description ? `${name}: ${description}` : name || t("gallery.ownPreset");

/** Open the dialog. *present* is the preset that all photos share, else ""; *begin* gets another one's name, or "". */
export function openPresetDialog(title, present, begin) {
  const all = presets();
  const options = all.some(({ name }) => name === present) ? all : [{ name: present }, ...all];
  const preset = h(
    "select",
    { id: "again-preset", name: "preset" },
    options.map((one) => h("option", { value: one.name, selected: one.name === present }, written(one))),
  );
  const submit = (event) => {
    event.preventDefault();
    const { value } = event.currentTarget.elements.preset;
    dialog.close();
    begin(value === present ? "" : value);
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "again-title" },
    h("h2", { id: "again-title" }, title),
    h("p", {}, t("photo.againHelp")),
    h(
      "form",
      { onSubmit: submit },
      h("p", { class: "field" }, h("label", { for: "again-preset" }, t("photo.preset")), preset),
      h("p", { class: "row" }, button(t("photo.again"), { kind: "main", type: "submit", autofocus: true })),
    ),
  );
}
