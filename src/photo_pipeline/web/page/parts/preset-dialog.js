// The dialog that asks for the preset to reprocess photos with.

import { presets } from "../service/presets.js";
import { presetEffects } from "../service/visibility.js";
import { h, useState } from "./preact.js";
import { t } from "./text.js";
import { button, openDialog } from "./ui.js";

const written = ({ name, description = "" }) =>
  description ? `${name}: ${description}` : name || t("gallery.ownPreset");

/**
 * Open the dialog; *begin* gets the name of another preset than the `present` one, or "".
 * @param {{title: string, present: string, photos: object[], hasMore?: boolean}} subject
 *   `present` is the preset that all photos share, else "". With `hasMore`, not all `photos` are loaded.
 */
export function openPresetDialog(subject, begin) {
  function choose(name) {
    dialog.close();
    begin(name === subject.present ? "" : name);
  }
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "again-title" },
    h("h2", { id: "again-title" }, subject.title),
    h("p", {}, t("photo.againHelp")),
    h(PresetForm, { subject, choose }),
  );
}

function PresetForm({ subject: { present, photos, hasMore = false }, choose }) {
  const [value, setValue] = useState(present);
  const all = presets();
  const options = all.some(({ name }) => name === present) ? all : [{ name: present }, ...all];
  const { hides, publishes } = presetEffects(value, photos, hasMore);
  const onChange = ({ currentTarget }) => setValue(currentTarget.value);
  const preset = h(
    "select",
    { id: "again-preset", value, onChange, "aria-describedby": "again-effects" },
    options.map((one) => h("option", { value: one.name }, written(one))),
  );
  function onSubmit(event) {
    event.preventDefault();
    choose(value);
  }
  return h(
    "form",
    { onSubmit },
    h("p", { class: "field" }, h("label", { for: "again-preset" }, t("photo.preset")), preset),
    h(
      "div",
      { id: "again-effects", "aria-live": "polite" },
      hides && h("p", { class: "warning" }, t("visibility.presetHides")),
      publishes && h("p", { class: "warning" }, t("visibility.presetPublishes")),
    ),
    h("p", { class: "row" }, button(t("photo.again"), { kind: "main", type: "submit", autofocus: true })),
  );
}
