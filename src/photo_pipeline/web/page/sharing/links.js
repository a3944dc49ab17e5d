// The dialog that copies links to many photos: which picture, in which format.

import { remember, remembered } from "../parts/storage.js";
import { t } from "../parts/text.js";
import { copy, el, openDialog, toast } from "../parts/ui.js";
import { readChosen } from "../service/chosen.js";
import { FORMS } from "./forms.js";
import { linkWarnings, pictureOf, pictureOptions, usualPicture } from "./pictures.js";

const MAX_LINKS = 10_000;
const SHOWN = 3; // lines
const STORED = "links"; // the latest choice

/** Open the dialog for chosen photos: `{ids: […]}`, loaded photos, or search terms. */
export async function openLinks(chosen) {
  const choice = { form: "addresses", ...remembered(STORED, {}) };
  if (!(choice.form in FORMS)) choice.form = "addresses";
  let photos = null;
  let pairs = [];
  const title = el("h2", { id: "links-title" }, t("sharing.reading"));
  const picture = el("select", { id: "links-picture", onchange: () => choose({ picture: picture.value }) });
  const forms = Object.keys(FORMS).map((form) =>
    el(
      "label",
      {},
      el("input", { type: "radio", name: "form", checked: form === choice.form, onchange: () => choose({ form }) }),
      el("span", {}, t(`sharing.forms.${form}`)),
    ),
  );
  const preview = el("pre", { tabindex: "0", "aria-label": t("sharing.preview") });
  const notes = el("div", { class: "notes" });
  const action = el("button", { class: "main", autofocus: true, "aria-disabled": "true" }, t("sharing.copy", { n: 0 }));
  const dialog = openDialog(
    { class: "links", "aria-labelledby": "links-title" },
    el(
      "form",
      { onsubmit: submit },
      title,
      el("p", {}, el("label", { for: "links-picture" }, t("sharing.picture")), picture),
      el("fieldset", {}, el("legend", {}, t("sharing.as")), el("span", { class: "segments" }, forms)),
      preview,
      notes,
      el("p", { class: "row" }, action),
    ),
  );

  function choose(change) {
    Object.assign(choice, change);
    remember(STORED, choice);
    draw();
  }

  function submit(event) {
    event.preventDefault();
    if (!pairs.length) return;
    dialog.close();
    copy(FORMS[choice.form](pairs), t("sharing.links", { n: pairs.length }));
  }

  function draw() {
    pairs = photos.map((photo) => [photo, pictureOf(photo, picture.value)]).filter(([, found]) => found);
    const left = photos.length - pairs.length;
    const silent = ["markdown", "html"].includes(choice.form) && pairs.filter(([photo]) => !photo.alt_text).length;
    preview.textContent = FORMS[choice.form](pairs.slice(0, SHOWN)) + (pairs.length > SHOWN ? "\n…" : "");
    notes.replaceChildren(
      ...[
        left > 0 && t("sharing.withoutPicture", { n: left }),
        silent > 0 && t("sharing.withoutAltText", { n: silent }),
        ...linkWarnings(pairs),
        photos.length === MAX_LINKS && t("sharing.most", { n: MAX_LINKS }),
      ]
        .filter(Boolean)
        .map((text) => el("p", {}, text)),
    );
    action.setAttribute("aria-disabled", String(!pairs.length));
    action.replaceChildren(t("sharing.copy", { n: pairs.length }), el("kbd", { "aria-hidden": "true" }, "↵"));
  }

  try {
    const progress = (n) => title.replaceChildren(t("sharing.readingSome", { n }));
    photos = (await readChosen(chosen, { limit: MAX_LINKS, progress })).filter(({ id }) => id);
  } catch (error) {
    dialog.close();
    return toast(t("sharing.unread", { reason: error.message }));
  }
  title.replaceChildren(t("sharing.title", { n: photos.length }));
  picture.append(...pictureOptions(photos, usualPicture(photos, choice.picture)));
  draw();
}
