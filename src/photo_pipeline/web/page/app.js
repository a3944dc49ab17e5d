// The entry point: routing, and the frame around every view.

import { showFrame, showTrashLink } from "./parts/frame.js";
import { handleKeys } from "./parts/keys.js";
import { sendingEach } from "./parts/send-each.js";
import { t } from "./parts/text.js";
import { setAlarms, setTitle } from "./parts/title.js";
import { button, count, el, emptyView, exactClock, focusedIn, icon, linkButton } from "./parts/ui.js";
import { showDeletions } from "./parts/undo.js";
import { onKeyNeeded } from "./service/api.js";
import { counts, followCounts, onCounts } from "./service/counts.js";
import { listOf } from "./service/lists.js";
import { readPresets } from "./service/presets.js";
import { isOutdated, may, notice, readSession, tokenOwner } from "./service/session.js";
import { connect, onStream } from "./service/stream.js";
import { reportBatch } from "./uploads/batches.js";
import { acceptDrops, choose, openMenu } from "./uploads/choose.js";
import { showDock } from "./uploads/dock.js";
import { resumeUploads } from "./uploads/missing.js";
import { sending } from "./uploads/queue.js";
import { galleryView } from "./views/gallery/gallery.js";
import { readFilters } from "./views/gallery/terms.js";
import { operationsView } from "./views/operations/operations.js";
import { photoView } from "./views/photo/photo.js";
import { reviewView } from "./views/review/review.js";
import { sendingVerdicts } from "./views/review/verdicts.js";
import { signInView } from "./views/sign-in.js";
import { trashView } from "./views/trash.js";
import { uploadsView } from "./views/upload/uploads.js";

const content = document.getElementById("content");
/** @type {Partial<View> & {name?: string, id?: string}} */
let view = {};
let scrolled = 0; // in the gallery

/* Routes: #/photos, #/uploads and #/review, each also with /ID; #/operations, #/trash, #/sign-in.
   Filters follow a "?". */

const VIEWS = {
  photos: galleryView,
  uploads: uploadsView,
  operations: operationsView,
  review: reviewView,
  trash: trashView,
  "sign-in": signInView,
};

function parseRoute() {
  const [path, search = ""] = location.hash.replace(/^#\/?/, "").split("?");
  const [section, id] = (path || "photos").split("/");
  return { section, id, query: new URLSearchParams(search) };
}

function route() {
  const { section, id, query } = parseRoute();
  const name = section === "photos" && id ? "photo" : section;
  const isHidden = tokenOwner() && ["operations", "review"].includes(section);
  const open = name === "photo" ? photoView : (!isHidden && VIEWS[section]) || missingView;
  if (view.name === "photos" && name !== "photos") scrolled = window.scrollY;
  const before = view;
  view.left?.();
  view = { ...open(query, id && decodeURIComponent(id)), name, id };
  setTitle(view.title);
  document.body.dataset.view = name;
  for (const link of document.querySelectorAll(".places a")) {
    if (link.getAttribute("data-place") === section) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  content.replaceChildren(view.node);
  view.shown?.();
  // Restore the scroll position of the gallery.
  if (before.name !== name) window.scrollTo(0, name === "photos" ? scrolled : 0);
  dispatchEvent(new Event("scroll")); // render the tiles before one gets the focus
  const focused = focusedIn(document);
  // The link that led here may be hidden now.
  if (before.name && ([document.body, content].includes(focused) || !focused.checkVisibility())) {
    /** @type {HTMLElement} */
    const tile = content.querySelector(`a.tile[href="#/photos/${before.near?.() ?? before.id}"]`);
    (tile ?? content).focus({ preventScroll: true });
  }
}

const missingView = () => ({
  title: t("frame.noPage"),
  node: emptyView("alert", t("frame.noPage"), t("frame.noPageHelp"), linkButton(t("common.allPhotos"), "#/photos")),
});

function showCounts() {
  const { dead_letters: dead, review } = counts();
  for (const [name, n, unit] of [
    ["dead", dead, "failed"],
    ["review", review, "waiting"],
  ]) {
    /** @type {HTMLElement} */
    const badge = document.querySelector(`[data-count=${name}]`);
    badge.hidden = !n;
    badge.replaceChildren(count(n ?? 0), el("span", { class: "unseen" }, ` ${t(`frame.${unit}`)}`));
  }
  setAlarms(dead ?? 0);
}

/* A lost connection is shown as one line that moves and covers nothing. */

const line = document.getElementById("connection");
const showDisconnected = (at) =>
  line.replaceChildren(icon("wait"), el("span", {}, t("frame.reconnecting", { time: exactClock(at) })));

let connections = 0;
async function showConnected() {
  line.replaceChildren();
  connections += 1;
  // The service may have been upgraded while the connection was down.
  if (connections > 1 && (await isOutdated()))
    line.replaceChildren(
      icon("again"),
      el("span", {}, t("frame.outdated")),
      button(t("frame.reload"), { kind: "plain", onclick: () => location.reload() }),
    );
}

/** Fetch the data of the first view in parallel: on a slow network, sequential requests take seconds. */
function readFirst() {
  const { section, id, query } = parseRoute();
  const presets = readPresets().catch(() => {}); // they name the stages; the fallback is the built-in ones
  if (section === "photos" && !id) listOf(readFilters(query)).more(presets);
  return Promise.all([readSession().catch(() => {}), presets]);
}

async function start() {
  const more = document.getElementById("more");
  showFrame(() => {
    route();
    showCounts();
    reportBatch();
  });
  handleKeys(() => view);
  document.getElementById("upload").addEventListener("click", () => choose());
  more.addEventListener("click", () => openMenu(more));
  document.querySelector(".skip").addEventListener("click", (event) => {
    event.preventDefault();
    content.focus();
  });
  addEventListener("beforeunload", (event) => {
    if (sending() || sendingVerdicts() || sendingEach()) event.preventDefault();
  });
  onKeyNeeded(() => {
    // Several requests may be refused before the view changes.
    if (!location.hash.startsWith("#/sign-in")) location.hash = `#/sign-in?to=${encodeURIComponent(location.hash)}`;
  });
  history.scrollRestoration = "manual";
  addEventListener("hashchange", route);
  acceptDrops();
  showDock();
  showDeletions();
  onCounts(showCounts);
  onStream("cut", showDisconnected);
  onStream("connected", showConnected);
  await readFirst();
  document.getElementById("advice").append(notice());
  if (may("read")) connect();
  if (view.name !== "sign-in") route(); // the user may be typing the key already
  followCounts();
  showTrashLink();
  if (may("upload")) resumeUploads();
}

start();
