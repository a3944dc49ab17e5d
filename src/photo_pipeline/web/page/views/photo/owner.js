// The owner of a photo, and the dialog that transfers it. Unlike a text, an owner is never saved by leaving a field.

import { openConfirmation } from "../../parts/confirmation.js";
import { useReader } from "../../parts/hooks.js";
import { Owner } from "../../parts/owner.js";
import { h, useRef, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, icon, openDialog } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { galleryUrl } from "../../service/lists.js";
import { findOwners, ownersNamed, ownerText, readOwner } from "../../service/owners.js";
import { merge } from "../../service/photos.js";
import { may, tokenOwner } from "../../service/session.js";

const OFFERED = 5; // owners with the typed name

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

/** Ask before a transfer to an owner who was typed by name, because anybody can choose any name, or who is new. */
function confirmOwner(id, isKnown, transfer) {
  const question = {
    name: "transfer",
    title: t("photo.owner.question", { owner: ownerText(id) }),
    help: t(isKnown ? "photo.owner.named" : "photo.owner.unknown"),
    label: t("photo.owner.transfer"),
    kind: "main",
  };
  openConfirmation(question, transfer);
}

function OwnerForm({ photo, saved, close }) {
  const [problem, setProblem] = useState(null);
  const [typed, setTyped] = useState("");
  const field = useRef(null);
  const [offered = []] = useReader(async () => (typed ? findOwners(typed, OFFERED) : []), [typed]);

  async function transfer(owner) {
    try {
      const document = await fetchJson(`/photos/${photo.id}`, { method: "PATCH", body: { owner } });
      close();
      merge(document);
      saved(document);
    } catch (error) {
      setProblem(t("photo.notSaved", { reason: error.message }));
    }
  }

  async function onSubmit(event) {
    event.preventDefault();
    const text = field.current.value.trim();
    if (!text || text === photo.owner || (await readOwner(text))) return transfer(text || null);
    const ids = await ownersNamed(text);
    if (ids.length > 1) return setProblem(t("photo.owner.namesakes"));
    const id = ids[0] ?? text;
    const isAsking = document.getElementById("transfer-title"); // Enter was pressed twice
    if (field.current && !isAsking) confirmOwner(id, ids.length > 0, () => transfer(id));
  }

  function choose(id) {
    field.current.value = id;
    field.current.focus();
  }

  const input = h("input", {
    ref: field,
    type: "text",
    defaultValue: photo.owner,
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: false,
    onInput: () => setTyped(field.current.value.trim()),
  });
  const offer = ({ owner, name }) => button(ownerText(owner, name), { kind: "chip", onClick: () => choose(owner) });
  return h(
    "form",
    { onSubmit },
    h("label", { class: "stacked" }, t("photo.owner.id"), input),
    h("p", { class: "quick" }, offered.map(offer)),
    h("p", { role: "alert" }, problem),
    h(
      "p",
      { class: "row" },
      button(t("editor.cancel"), { onClick: close }),
      button(t("editor.save"), { kind: "main", type: "submit" }),
    ),
  );
}
