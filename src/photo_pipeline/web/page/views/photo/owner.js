// The owner of a photo, and the dialog that transfers it. Unlike a text, an owner is never saved by leaving a field.

import { Owner } from "../../parts/owner.js";
import { h, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, icon, openDialog } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { galleryUrl } from "../../service/lists.js";
import { merge } from "../../service/photos.js";
import { may, tokenOwner } from "../../service/session.js";

/**
 * @param {Api.StatusDocument} photo
 * @param {(document: Api.StatusDocument) => void} [saved] With this callback, operators can change the owner.
 */
export function ownerRow(photo, saved) {
  const { owner: id } = photo;
  const mayChange = Boolean(saved) && may("operate");
  if (tokenOwner() || !(id || mayChange)) return null;
  const change = { kind: "plain", "aria-label": t("photo.owner.title"), onClick: () => askOwner(photo, saved) };
  return h(
    "p",
    { class: "owner" },
    icon("person"),
    id && h("span", { class: "unseen" }, `${t("photo.owner.name")}: `),
    id
      ? h("a", { href: galleryUrl([{ kind: "owner", value: id }]) }, h("span", {}, h(Owner, { id })))
      : h("span", { class: "soft" }, t("photo.owner.none")),
    mayChange && button(t("photo.owner.change"), change),
  );
}

/** Ask for the new owner of a photo; *saved* gets its status document. */
function askOwner(photo, saved) {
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
