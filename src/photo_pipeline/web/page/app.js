// The entry point: routing, and the frame around every view.

import { showAccount } from "./parts/account.js";
import { rememberFocus } from "./parts/focus.js";
import { showFrame, showTrashLink } from "./parts/frame.js";
import { handleKeys } from "./parts/keys.js";
import { h, render } from "./parts/preact.js";
import { ignoreStrayClicks } from "./parts/press.js";
import { sendingEach } from "./parts/send-each.js";
import { t } from "./parts/text.js";
import { setAlarms, useTitle } from "./parts/title.js";
import { button, count, emptyView, exactClock, icon, linkButton } from "./parts/ui.js";
import { showDeletions } from "./parts/undo.js";
import { guardUnsavedWork } from "./parts/unsaved-work.js";
import { onKeyNeeded } from "./service/api.js";
import { alarmCount, counts, followCounts, onCounts } from "./service/counts.js";
import { loadStoredDeletions } from "./service/deletion.js";
import { listOf } from "./service/lists.js";
import { readPresets } from "./service/presets.js";
import { onLeaving } from "./service/restart.js";
import {
  checkUser,
  followUser,
  hasAccess,
  isOutdated,
  may,
  notice,
  readSession,
  tokenOwner,
} from "./service/session.js";
import { connect, connectionCount, onStream } from "./service/stream.js";
import { reportBatch } from "./uploads/batches.js";
import { acceptDrops, choose, openMenu } from "./uploads/choose.js";
import { showDock } from "./uploads/dock.js";
import { resumeUploads } from "./uploads/missing.js";
import { showUploadButton } from "./uploads/privacy.js";
import { sending } from "./uploads/queue.js";
import { GalleryView } from "./views/gallery/gallery.js";
import { readFilters } from "./views/gallery/terms.js";
import { OperationsView } from "./views/operations/operations.js";
import { lastViewedId, PhotoView } from "./views/photo/photo.js";
import { ReviewView } from "./views/review/review.js";
import { sendingVerdicts } from "./views/review/verdicts.js";
import { askForKey, routeAfterSignIn, SignInView } from "./views/sign-in.js";
import { TrashView } from "./views/trash/trash.js";
import { UploadsView } from "./views/upload/uploads.js";

const content = document.getElementById("content");
/** @type {{name?: string, id?: string}} */
let view = {};

/* Routes: #/photos, #/uploads and #/review, each also with /ID; #/operations, #/trash, #/sign-in.
   Filters follow a "?". */

const VIEWS = {
  photos: GalleryView,
  uploads: UploadsView,
  operations: OperationsView,
  review: ReviewView,
  trash: TrashView,
  "sign-in": SignInView,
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
  const SectionView = (!isHidden && VIEWS[section]) || MissingView;
  const View = name === "photo" ? PhotoView : SectionView;
  const before = view;
  view = { name, id };
  // Every route starts afresh, except that the photo view stays from one photo to the next, and so does its focus.
  const isNextPhoto = name === "photo" && before.name === "photo" && id !== before.id;
  const restoreFocus = rememberFocus(content);
  if (!isNextPhoto) {
    render(null, content);
    window.scrollTo(0, 0); // the gallery restores its own position
  }
  document.body.dataset.view = name;
  showUploadButton(); // the language or the user may have changed
  showAccount();
  for (const link of document.querySelectorAll(".places a")) {
    if (link.getAttribute("data-place") === section) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  render(h(View, { query, id: id && decodeURIComponent(id) }), content);
  dispatchEvent(new Event("scroll")); // render the tiles before one gets the focus
  if (before.name === name && before.id === id) restoreFocus();
  const focused = /** @type {HTMLElement} */ (document.activeElement);
  // The link that led here may be hidden now.
  if (before.name && ([document.body, content].includes(focused) || !focused.checkVisibility())) {
    const photoId = before.name === "photo" ? lastViewedId() : before.id;
    /** @type {HTMLElement} */
    const tile = content.querySelector(`a.tile[href="#/photos/${photoId}"]`);
    (tile ?? content).focus({ preventScroll: true });
  }
}

function MissingView() {
  useTitle(t("frame.noPage"));
  return emptyView("alert", t("frame.noPage"), t("frame.noPageHelp"), linkButton(t("common.allPhotos"), "#/photos"));
}

function showCounts() {
  const { review } = counts();
  const dead = alarmCount(counts());
  for (const [name, n, unit] of [
    ["dead", dead, "failed"],
    ["review", review, "waiting"],
  ]) {
    /** @type {HTMLElement} */
    const badge = document.querySelector(`[data-count=${name}]`);
    badge.hidden = !n;
    render([count(n ?? 0), h("span", { class: "unseen" }, ` ${t(`frame.${unit}`)}`)], badge);
  }
  setAlarms(dead);
}

/* A lost connection is shown as one line that moves and covers nothing. */

const line = document.getElementById("connection");
const showDisconnected = (at) =>
  render([icon("wait"), h("span", {}, t("frame.reconnecting", { time: exactClock(at) }))], line);

async function showConnected() {
  render(null, line);
  if (connectionCount() === 1) return;
  // While the connection was down, the cookie may have changed, or the service may have been upgraded.
  checkUser();
  if (!(await isOutdated())) return;
  const reload = button(t("frame.reload"), { kind: "plain", onClick: () => location.reload() });
  render([icon("again"), h("span", {}, t("frame.outdated")), reload], line);
}

/** Fetch the data of the first view in parallel: on a slow network, sequential requests take seconds. */
function readFirst() {
  const { section, id, query } = parseRoute();
  const presets = readPresets().catch(() => {}); // they name the stages; the fallback is the built-in ones
  if (section === "photos" && !id) listOf(readFilters(query)).more(presets);
  return Promise.all([readSession().catch(() => {}), presets]);
}

/** A tab that was sent to the sign-in form returns to its view if another tab has signed in since. */
function skipSignIn() {
  const { section, query } = parseRoute();
  const to = query.get("to");
  if (section === "sign-in" && to !== null && hasAccess()) history.replaceState(null, "", routeAfterSignIn(to));
}

async function start() {
  const more = document.getElementById("more");
  showFrame(() => {
    route();
    showCounts();
    reportBatch();
  });
  showUploadButton();
  handleKeys();
  ignoreStrayClicks();
  guardUnsavedWork();
  document.getElementById("upload").addEventListener("click", () => choose());
  more.addEventListener("click", () => openMenu(more));
  document.querySelector(".skip").addEventListener("click", (event) => {
    event.preventDefault();
    content.focus();
  });
  onLeaving((event) => {
    if (sending() || sendingVerdicts() || sendingEach()) event.preventDefault();
  });
  onKeyNeeded(askForKey);
  history.scrollRestoration = "manual";
  addEventListener("hashchange", route);
  acceptDrops();
  showDock();
  showDeletions();
  onCounts(showCounts);
  onStream("cut", showDisconnected);
  onStream("connected", showConnected);
  followUser();
  await readFirst();
  if (!view.name) skipSignIn();
  loadStoredDeletions();
  document.getElementById("advice").append(notice());
  if (may("read")) connect();
  if (view.name !== "sign-in") route(); // the user may be typing the key already
  followCounts();
  showTrashLink();
  if (may("upload")) resumeUploads();
}

start();
