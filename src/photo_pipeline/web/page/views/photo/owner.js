// The dialog that transfers a photo to another owner. Unlike a text, an owner is never saved by leaving a field.

import { h, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, openDialog } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { merge } from "../../service/photos.js";

/** Ask for the new owner of a photo; *saved* gets its status document. */
export function askOwner(photo, saved) {
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "owner-title", "aria-describedby": "owner-help" },
    h("h2", { id: "owner-title" }, t("photo.owner.title")),
    h("p", { id: "owner-help" }, t("photo.owner.help")),
    h(OwnerForm, { photo, saved, close: () => dialog.close() }),
  );
  dialog.querySelector("input").select();
}

function OwnerForm({ photo, saved, close }) {
  const [problem, setProblem] = useState(null);

  async function onSubmit(event) {
    event.preventDefault();
    const owner = event.currentTarget.elements.owner.value.trim() || null;
    try {
      const document = await fetchJson(`/photos/${photo.id}`, { method: "PATCH", body: { owner } });
      close();
      merge(document);
      saved(document);
    } catch (error) {
      setProblem(t("photo.notSaved", { reason: error.message }));
    }
  }

  return h(
    "form",
    { onSubmit },
    h(
      "label",
      { class: "stacked" },
      t("photo.owner.id"),
      h("input", { type: "text", name: "owner", defaultValue: photo.owner, autocapitalize: "off", spellcheck: false }),
    ),
    h("p", { role: "alert" }, problem),
    h(
      "p",
      { class: "row" },
      button(t("editor.cancel"), { onClick: close }),
      button(t("editor.save"), { kind: "main", type: "submit" }),
    ),
  );
}
