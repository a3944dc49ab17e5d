// The frame: addresses, and what stands around every view.

import { showFrame } from "./parts/frame.js";
import { handleKeys } from "./parts/keys.js";
import { t } from "./parts/text.js";
import { setAlarms, setTitle } from "./parts/title.js";
import { button, count, el, emptyView, exactClock, icon, linkButton } from "./parts/ui.js";
import { showDeletions } from "./parts/undo.js";
import { onKeyNeeded } from "./service/api.js";
import { counts, followCounts, onCounts } from "./service/counts.js";
import { listOf } from "./service/lists.js";
import { readPresets } from "./service/presets.js";
import { isOutdated, may, notice, readSession } from "./service/session.js";
import { connect, onStream } from "./service/stream.js";
import { reportBatch } from "./uploads/batches.js";
import { choose, openMenu, takeDrops } from "./uploads/choose.js";
import { showDock } from "./uploads/dock.js";
import { resumeUploads } from "./uploads/missing.js";
import { sending } from "./uploads/queue.js";
import { galleryView } from "./views/gallery/gallery.js";
import { readFilters } from "./views/gallery/terms.js";
import { operationsView } from "./views/operations/operations.js";
import { photoView } from "./views/photo/photo.js";
import { reviewView } from "./views/review/review.js";
import { sendingVerdicts } from "./views/review/verdicts.js";
import { uploadsView } from "./views/upload/uploads.js";
import { signInView } from "./views/sign-in.js";

const content = document.getElementById("content");
let view = {};
let scrolled = 0; // in the gallery

/* Addresses: #/photos, #/photos/ID, #/uploads, #/uploads/ID, #/operations, #/review, #/review/ID, #/sign-in; filters follow a question mark. */

const VIEWS = {
  photos: galleryView,
  uploads: uploadsView,
  operations: operationsView,
  review: reviewView,
  "sign-in": signInView,
};

function parseAddress() {
  const [path, search = ""] = location.hash.replace(/^#\/?/, "").split("?");
  const [place, id] = (path || "photos").split("/");
  return { place, id, query: new URLSearchParams(search) };
}

function route() {
  const { place, id, query } = parseAddress();
  const name = place === "photos" && id ? "photo" : place;
  const open = name === "photo" ? photoView : (VIEWS[place] ?? missingView);
  if (view.name === "photos" && name !== "photos") scrolled = window.scrollY;
  const before = view;
  view.left?.();
  view = { ...open(query, id && decodeURIComponent(id)), name, id };
  setTitle(view.title);
  document.body.dataset.view = name;
  for (const link of document.querySelectorAll(".places a")) {
    if (link.dataset.place === place) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  content.replaceChildren(view.node);
  view.shown?.();
  // Back in the gallery, people are where they left it.
  if (before.name !== name) window.scrollTo(0, name === "photos" ? scrolled : 0);
  dispatchEvent(new Event("scroll")); // the tiles that are there, before one gets the focus
  const { activeElement: focused } = document;
  // What has led here may be hidden now.
  if (before.name && ([document.body, content].includes(focused) || !focused.checkVisibility())) {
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
    const badge = document.querySelector(`[data-count=${name}]`);
    badge.hidden = !n;
    badge.replaceChildren(count(n ?? 0), el("span", { class: "unseen" }, ` ${t(`frame.${unit}`)}`));
  }
  setAlarms(dead ?? 0);
}

/* The connection: a quiet line when it is cut; nothing moves, nothing is covered. */

const line = document.getElementById("connection");
const showCut = (at) =>
  line.replaceChildren(icon("wait"), el("span", {}, t("frame.reconnecting", { time: exactClock(at) })));

let connections = 0;
async function showConnected() {
  line.replaceChildren();
  connections += 1;
  // The service may have been updated during a cut.
  if (connections > 1 && (await isOutdated()))
    line.replaceChildren(
      icon("again"),
      el("span", {}, t("frame.outdated")),
      button(t("frame.reload"), { kind: "plain", onclick: () => location.reload() }),
    );
}

/** Read at once what the first view needs: on a slow network, requests that wait for one another take seconds. */
function readFirst() {
  const { place, id, query } = parseAddress();
  const presets = readPresets().catch(() => {}); // they name the stages; without them the usual ones are shown
  if (place === "photos" && !id) listOf(readFilters(query)).more(presets);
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
    if (sending() || sendingVerdicts()) event.preventDefault();
  });
  onKeyNeeded(() => {
    // Several requests may be refused before the view changes.
    if (!location.hash.startsWith("#/sign-in")) location.hash = `#/sign-in?to=${encodeURIComponent(location.hash)}`;
  });
  history.scrollRestoration = "manual";
  addEventListener("hashchange", route);
  takeDrops();
  showDock();
  showDeletions();
  onCounts(showCounts);
  onStream("cut", showCut);
  onStream("connected", showConnected);
  await readFirst();
  document.getElementById("advice").append(notice());
  if (may("read")) connect();
  if (view.name !== "sign-in") route(); // people may be typing their key already
  followCounts();
  if (may("upload")) resumeUploads();
}

start();
