// A few photos side by side, with the same zoom and pan, to compare sharpness and faces.

import { useRedraw } from "../../../parts/hooks.js";
import { createRef, h, useImperativeHandle, useMemo, useState } from "../../../parts/preact.js";
import { t } from "../../../parts/text.js";
import { button, openDialog } from "../../../parts/ui.js";
import { Zoom } from "../../../parts/zoom.js";
import { apiUrl } from "../../../service/api.js";
import { held, rendition } from "../../../service/photos.js";
import { described } from "../tile.js";

export const MAX_COMPARED = 4;
const STEP = 1.5;
const DOUBLE_CLICK_SCALE = 4;

/** Show 2 to 4 photos; *drop* is called with one that the user removes. */
export function comparePhotos(photos, drop) {
  const shortcuts = createRef();
  function onKeyDown(event) {
    const shortcut = shortcuts.current[event.key];
    if (!shortcut || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    shortcut();
  }
  const dialog = openDialog(
    { class: "compare", "aria-labelledby": "compare-title", onKeyDown },
    h(Comparison, { photos, drop, shortcuts, close: () => dialog.close() }),
  );
  dialog.querySelector(".panes").focus();
}

function Comparison({ photos, drop, shortcuts, close }) {
  const [remaining, setRemaining] = useState(photos);
  const redraw = useRedraw();
  const zoom = useMemo(() => new Zoom(redraw, { step: STEP }), []);
  const { keys } = zoom;
  const panes = zoom.frame;
  useImperativeHandle(shortcuts, () => keys);
  const onDblClick = (event) => zoom.toggle(event, DOUBLE_CLICK_SCALE);

  function remove(photo) {
    const others = remaining.filter((one) => one !== photo);
    drop(photo);
    setRemaining(others);
    if (others.length < 2) close();
    else panes.current.focus();
  }

  function figure(photo) {
    const found = !held(photo) && photo.renditions.length > 0 && rendition(photo, Infinity);
    const label = t("gallery.leaveOut", { name: photo.filename });
    return h(
      "figure",
      { key: photo.id },
      h(
        "div",
        { ...zoom.listeners, onDblClick },
        found && h("img", { src: apiUrl(found.url), alt: described(photo), draggable: false }),
      ),
      h(
        "figcaption",
        {},
        h("a", { href: `#/photos/${photo.id}`, onClick: close }, photo.filename),
        button(null, { kind: "quiet square", "aria-label": label, onClick: () => remove(photo) }, "cross"),
      ),
    );
  }

  return [
    h(
      "header",
      {},
      h("h2", { id: "compare-title" }, t("common.photos", { n: photos.length })),
      h("span", { role: "status" }, t("photo.percent", { n: Math.round(zoom.scale * 100) })),
      button("−", { kind: "quiet square", "aria-label": t("gallery.smaller"), onClick: keys["-"] }),
      button("+", { kind: "quiet square", "aria-label": t("gallery.larger"), onClick: keys["+"] }),
      button(null, { kind: "quiet square", "aria-label": t("common.close"), onClick: close }, "cross"),
    ),
    h(
      "div",
      {
        ref: panes,
        class: "panes",
        style: zoom.style,
        tabindex: 0,
        role: "group",
        "aria-label": t("gallery.compareKeys"),
      },
      remaining.map(figure),
    ),
  ];
}
