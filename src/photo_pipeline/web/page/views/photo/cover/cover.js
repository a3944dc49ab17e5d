// The dialog that covers regions of a photo, and uncovers them.

import { openConfirmation } from "../../../parts/confirmation.js";
import { useAfterRender, useFocusFallback, useRedraw } from "../../../parts/hooks.js";
import { h, useMemo, useRef, useState } from "../../../parts/preact.js";
import { t } from "../../../parts/text.js";
import { button, icon, openDialog } from "../../../parts/ui.js";
import { Zoom } from "../../../parts/zoom.js";
import { fetchJson } from "../../../service/api.js";
import { mayEdit, tokenOwner } from "../../../service/session.js";
import { mayBeCached } from "../../../service/visibility.js";
import { hasProportionsOf } from "../sharper.js";
import { CoverFrame } from "./frame.js";
import { around, MAX_REGIONS, middleOf } from "./regions.js";

const ZOOM_STEP = 2;
const STALE = 412;

/** @typedef {Pick<Api.StatusDocument, "id" | "filename" | "width" | "height" | "cover" | "moderation">} Coverable */

/**
 * @param {object} subject
 * @param {Coverable} subject.photo
 * @param {string} subject.url A picture of the whole edited photo; null if there is none.
 * @param {Partial<Api.DetectedText>[]} subject.lines The lines of text that hold the photo.
 * @param {(send: (revision: number) => Promise<Api.StatusDocument>) => Promise<Api.StatusDocument>} subject.ifUnchanged
 *   Calls `send` with the revision that has this picture.
 * @param {(photo: Api.StatusDocument) => void} saved Gets the status document of the changed photo.
 */
export function openCover(subject, saved) {
  const close = () => dialog.close();
  const props = { class: "editor cover", "aria-labelledby": "cover-title" };
  const dialog = openDialog(props, h(Cover, { ...subject, saved, close }));
}

/** The new `regions`, and the functions that `change` them and `undo` a change. */
function useRegions() {
  const [history, setHistory] = useState([]);
  const latest = history.at(-1);

  function change(regions, step = null) {
    const isRepeated = step && step === latest.step;
    const earlier = isRepeated ? history.slice(0, -1) : history;
    setHistory([...earlier, { regions, step }]);
  }

  const undo = () => setHistory(history.slice(0, -1));
  return { regions: latest?.regions ?? [], canUndo: Boolean(latest), change, undo };
}

function Cover({ photo, url, lines, ifUnchanged, saved, close }) {
  const redraw = useRedraw();
  const afterRender = useAfterRender();
  const form = useRef(null);
  const zoom = useMemo(() => new Zoom(redraw, { step: ZOOM_STEP }), []);
  const { regions, canUndo, change, undo } = useRegions();
  const [picture, setPicture] = useState(url ? "loading" : "missing"); // or "ready"
  const [wantsToPan, setWantsToPan] = useState(false);
  const [isSending, setSending] = useState(false);
  const [problem, setProblem] = useState(null);
  const name = photo.filename;
  const isFull = (photo.cover?.length ?? 0) + regions.length >= MAX_REGIONS;
  const canAdd = picture === "ready" && !isFull;
  const isPanning = wantsToPan && zoom.on;
  const ownLines = lines.filter(({ view }) => !view); // the others are in a logo or in another frame

  useFocusFallback(form, () => form.current.querySelector("[data-name=add]").focus());

  function add(region) {
    if (!canAdd) return;
    change([...regions, region]);
    afterRender(() => form.current.querySelector(".region:last-child").focus());
  }

  /** Zoom towards the latest region. */
  function zoomIn() {
    zoom.keys["+"]();
    if (regions.length) zoom.centreOn(middleOf(regions.at(-1)));
  }

  function onKeyDown(event) {
    if (event.defaultPrevented || event.altKey) return;
    if (event.ctrlKey || event.metaKey) {
      if (event.key.toLowerCase() === "z") undo();
    } else if (event.key === "+" || event.key === "=") zoomIn();
    else if (zoom.keys[event.key]?.()) event.preventDefault();
  }

  async function send(method, body = undefined) {
    if (isSending) return;
    setSending(true);
    try {
      const response = await ifUnchanged((revision) =>
        fetchJson(`/photos/${photo.id}/cover`, { method, body, revision }),
      );
      close();
      saved(response);
    } catch (error) {
      setProblem(error.status === STALE ? t("cover.stale") : t("photo.notSaved", { reason: error.message }));
      setSending(false);
    }
  }

  function save(event) {
    event.preventDefault();
    if (regions.length) send("POST", { regions });
    else setProblem(t("cover.noRegion"));
  }

  function uncover() {
    const question = {
      name: "uncover",
      title: t("cover.uncoverTitle", { name }),
      help: t("cover.uncoverHelp"),
      label: t("cover.uncover"),
      kind: "risky",
      icon: "review",
    };
    openConfirmation(question, () => send("DELETE"));
  }

  function frame() {
    if (picture === "missing") return h("div", { class: "nothing" }, icon("alert"), h("p", {}, t("cover.noPicture")));
    const onLoad = ({ currentTarget }) => setPicture(hasProportionsOf(photo, currentTarget) ? "ready" : "missing");
    const onError = () => setPicture("missing");
    const image = h("img", { src: url, alt: name, draggable: false, onLoad, onError });
    return h(CoverFrame, { photo, image, regions, lines: ownLines, zoom, isPanning, canAdd, add, change });
  }

  function tool(text, iconName, isPossible, onClick, more = {}) {
    const props = { kind: "square", title: text, "aria-label": text, "aria-disabled": !isPossible, onClick };
    return button(null, { ...props, ...more }, iconName);
  }

  const addProps = {
    "data-name": "add",
    "aria-disabled": !canAdd,
    autofocus: true,
    onClick: () => add(around(zoom.middle, zoom.scale)),
  };
  const mayUncover = photo.cover && mayEdit() && !tokenOwner();
  return h(
    "form",
    { ref: form, tabindex: -1, onSubmit: save, onKeyDown, "data-unsaved": regions.length > 0 || null },
    h("h2", { id: "cover-title" }, t("cover.title", { name })),
    h("div", { class: "viewer" }, frame()),
    h(
      "div",
      { class: "controls" },
      h(
        "p",
        { class: "row", "data-repeats": true },
        button(t("cover.add"), addProps, "cover"),
        tool(t("common.undo"), "undo", canUndo, undo),
        tool(t("review.closer"), "zoom-in", picture === "ready", zoomIn),
        tool(t("review.whole"), "zoom-out", zoom.on, zoom.keys["-"]),
        tool(t("cover.pan"), "move", zoom.on, () => setWantsToPan(zoom.on && !isPanning), {
          "aria-pressed": isPanning,
        }),
      ),
      h("p", {}, t("cover.help"), ownLines.length > 0 && ` ${t("cover.linesHelp")}`),
      h("p", { id: "cover-keys", class: "soft" }, t("cover.keysHelp")),
      h("p", { class: "soft" }, t(photo.moderation ? "cover.effectModerated" : "cover.effect")),
      mayBeCached(photo) && h("p", { class: "soft" }, t("visibility.cached")),
      h("p", { role: "status" }, isFull ? t("cover.full", { n: MAX_REGIONS }) : countText(regions)),
    ),
    h(
      "footer",
      { class: "row" },
      h("p", { class: "refusal", role: "alert" }, problem),
      mayUncover && button(t("cover.uncover"), { kind: "quiet", onClick: uncover }, "review"),
      button(t("editor.cancel"), { onClick: close }),
      button(t("cover.open"), { kind: "main", type: "submit", "aria-disabled": isSending }),
    ),
  );
}

const countText = (regions) => regions.length > 0 && t("cover.count", { n: regions.length });
