// The dialog that copies links to many photos: which picture, in which format.

import { useLoaded } from "../parts/hooks.js";
import { h, useState } from "../parts/preact.js";
import { remember, remembered } from "../parts/storage.js";
import { t } from "../parts/text.js";
import { copy, keyHint, openDialog, toast } from "../parts/ui.js";
import { readChosen } from "../service/chosen.js";
import { FORMS } from "./forms.js";
import { linkNotes, linkWarnings, pictureOf, pictureOptions, usualPicture } from "./pictures.js";

const MAX_LINKS = 10_000;
const SHOWN = 3; // lines
const STORED = "links"; // the latest choice

/** Open the dialog for chosen photos: `{ids: […]}`, loaded photos, or search terms. */
export function openLinks(chosen) {
  const close = () => dialog.close();
  const dialog = openDialog({ class: "links", "aria-labelledby": "links-title" }, h(LinksForm, { chosen, close }));
}

function LinksForm({ chosen, close }) {
  const [previous] = useState(() => remembered(STORED, {}));
  const [choice, setChoice] = useState({ form: previous.form in FORMS ? previous.form : "addresses", picture: null });
  const [title, setTitle] = useState(t("sharing.reading"));
  const photos = useLoaded(read) ?? [];
  const picture = choice.picture ?? usualPicture(photos, previous.picture);
  const pairs = photos.map((photo) => [photo, pictureOf(photo, picture)]).filter(([, found]) => found);
  const write = FORMS[choice.form];

  async function read() {
    const progress = (n) => setTitle(t("sharing.readingSome", { n }));
    try {
      const all = await readChosen(chosen, { limit: MAX_LINKS, progress });
      const uploaded = all.filter(({ id }) => id);
      setTitle(t("sharing.title", { n: uploaded.length }));
      return uploaded;
    } catch (error) {
      close();
      toast(t("sharing.unread", { reason: error.message }));
    }
  }

  function choose(change) {
    const next = { ...choice, ...change };
    remember(STORED, { form: next.form, picture: next.picture ?? previous.picture });
    setChoice(next);
  }

  function onSubmit(event) {
    event.preventDefault();
    if (!pairs.length) return;
    close();
    copy(write(pairs), t("sharing.links", { n: pairs.length }), linkNotes(pairs));
  }

  const choosePicture = ({ currentTarget }) => choose({ picture: currentTarget.value });
  const formOptions = Object.keys(FORMS).map((form) =>
    h(
      "label",
      {},
      h("input", { type: "radio", name: "form", checked: form === choice.form, onChange: () => choose({ form }) }),
      h("span", {}, t(`sharing.forms.${form}`)),
    ),
  );
  return h(
    "form",
    { onSubmit },
    h("h2", { id: "links-title" }, title),
    h(
      "p",
      {},
      h("label", { for: "links-picture" }, t("sharing.picture")),
      h("select", { id: "links-picture", value: picture, onChange: choosePicture }, pictureOptions(photos)),
    ),
    h("fieldset", {}, h("legend", {}, t("sharing.as")), h("span", { class: "segments" }, formOptions)),
    h(
      "pre",
      { tabindex: 0, "aria-label": t("sharing.preview") },
      write(pairs.slice(0, SHOWN)),
      pairs.length > SHOWN && "\n…",
    ),
    h("div", { class: "notes" }, notes(photos, pairs, choice.form)),
    h(
      "p",
      { class: "row" },
      h(
        "button",
        { class: "main", autofocus: true, "aria-disabled": !pairs.length },
        t("sharing.copy", { n: pairs.length }),
        keyHint("↵"),
      ),
    ),
  );
}

/** The warnings about the links to *pairs* of a photo and its picture, which are some of the chosen *photos*. */
function notes(photos, pairs, form) {
  const withoutPicture = photos.length - pairs.length;
  const withoutAltText = pairs.filter(([photo]) => !photo.alt_text).length;
  const texts = [
    withoutPicture > 0 && t("sharing.withoutPicture", { n: withoutPicture }),
    withoutAltText > 0 && ["markdown", "html"].includes(form) && t("sharing.withoutAltText", { n: withoutAltText }),
    ...linkWarnings(pairs),
    photos.length === MAX_LINKS && t("sharing.most", { n: MAX_LINKS }),
  ];
  return texts.map((text) => text && h("p", {}, text));
}
