// The dialog that transfers a photo to another owner. Unlike a text, an owner is never saved by leaving a field.

import { t } from "../../parts/text.js";
import { button, el, openDialog } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { merge } from "../../service/photos.js";

/** Ask for the new owner of a photo; *saved* gets its status document. */
export function askOwner(photo, saved) {
  const { id, owner } = photo;
  const input = el("input", { type: "text", value: owner, autocapitalize: "off", spellcheck: "false" });
  const problem = el("p", { role: "alert" });
  async function onsubmit(event) {
    event.preventDefault();
    try {
      const document = await fetchJson(`/photos/${id}`, {
        method: "PATCH",
        body: { owner: input.value.trim() || null },
      });
      dialog.close();
      merge(document);
      saved(document);
    } catch (error) {
      problem.replaceChildren(t("photo.notSaved", { reason: error.message }));
    }
  }
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "owner-title", "aria-describedby": "owner-help" },
    el("h2", { id: "owner-title" }, t("photo.owner.title")),
    el("p", { id: "owner-help" }, t("photo.owner.help")),
    el(
      "form",
      { onsubmit },
      el("label", { class: "stacked" }, t("photo.owner.id"), input),
      problem,
      el(
        "p",
        { class: "row" },
        button(t("editor.cancel"), { onclick: () => dialog.close() }),
        button(t("editor.save"), { kind: "main", type: "submit" }),
      ),
    ),
  );
  input.select();
}
