// The WebSocket with the events of all photos. After a disconnect it resumes where it was.

import { apiUrl, fetchJson, reportKeyNeeded } from "./api.js";
import { now, setClock } from "./clock.js";
import { applyChange, merge, photos } from "./photos.js";
import { cannotRead } from "./session.js";
import { MAX_STALL_MS, onStall } from "./stalls.js";

const MAX_RETRY_DELAY_MS = 30_000;
const QUIET_MS = 2000; // a shorter disconnect is not shown
const REPORT_EVENTS = ["photo.reported", "photo.dismissed"];

const events = new EventTarget();
/** Call *listener* with the detail of each event of this *name*; return a function that unsubscribes. */
export function onStream(name, listener) {
  const handle = (/** @type {CustomEvent} */ event) => listener(event.detail);
  events.addEventListener(name, handle);
  return () => events.removeEventListener(name, handle);
}
/** Call *read* when the stream has begun, because it reports no change between a view's first read and its own start. */
export const onStreamBegun = (read) => onStream("begun", () => read());
const emit = (name, detail) => events.dispatchEvent(new CustomEvent(name, { detail }));

let socket = null;
let latest = null; // the time of the newest event received
let failures = 0;
let timer = 0;
let disconnectedAt = 0;
let connections = 0;

/** How many connections this tab has opened. */
export const connectionCount = () => connections;

export function connect() {
  clearTimeout(timer);
  if (cannotRead() || (socket && socket.readyState <= WebSocket.OPEN)) return;
  const query = new URLSearchParams({ photos: "true", ...(latest && { since: latest }) });
  const opened = new WebSocket(apiUrl(`/ws?${query}`).replace(/^http/, "ws"));
  socket = opened;
  const opening = setTimeout(() => opened.close(), MAX_STALL_MS);
  opened.addEventListener("open", () => {
    clearTimeout(opening);
    failures = 0;
    disconnectedAt = 0;
    connections += 1;
    emit("connected");
  });
  opened.addEventListener("message", (event) => receive(JSON.parse(event.data)));
  opened.addEventListener("close", () => {
    clearTimeout(opening);
    if (socket !== opened) return;
    noteDisconnect();
    timer = setTimeout(retry, Math.min(MAX_RETRY_DELAY_MS, 1000 * 2 ** failures));
    failures += 1;
  });
}

function noteDisconnect() {
  if (disconnectedAt) return;
  disconnectedAt = now();
  setTimeout(() => disconnectedAt && emit("cut", disconnectedAt), QUIET_MS);
}

/** Browsers hide why a WebSocket was refused, so an HTTP request checks whether a key is needed. */
async function retry() {
  if (failures > 1) await fetchJson("/photos?limit=1").catch((error) => error.status === 401 && reportKeyNeeded());
  connect();
}

function receive(frame) {
  if (frame.type === "snapshot") {
    const first = !latest;
    setClock(frame.at);
    latest = frame.at;
    frame.photos.forEach(merge);
    emit(first ? "begun" : "restarted");
    return;
  }
  if (frame.at > latest) latest = frame.at;
  const photo = photos.get(frame.photo_id);
  if (photo) applyChange(photo, frame);
  else emit("unknown", frame);
  if (REPORT_EVENTS.includes(frame.type)) emit("reports"); // any photo can be reported, loaded or not
}

/** Reconnect, for example after signing in. A connection may also be dead without having closed. */
export function reconnect() {
  const old = socket;
  socket = null;
  old?.close();
  failures = 0;
  connect();
}
addEventListener("online", reconnect);

// A page cannot see the pings of its WebSocket, so only a stalled request reveals that the stream may hang too.
onStall(() => {
  if (socket?.readyState !== WebSocket.OPEN) return;
  noteDisconnect();
  reconnect();
});
