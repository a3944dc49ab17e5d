// Buttons, icons, toasts and dialogs, and the formatting of numbers, times and sizes.

import { createRef, h, render } from "./preact.js";
import { format, t } from "./text.js";

/** An icon of the sprite in index.html. It is decorative, so it needs a text beside it. */
export const icon = (name) => h("svg", { class: "icon", "aria-hidden": "true" }, h("use", { href: `#i-${name}` }));

export function button(text, props = {}, iconName = null) {
  const { kind = null, ...rest } = props;
  return h("button", { type: "button", class: kind, ...rest }, iconName && icon(iconName), text && h("span", {}, text));
}

export const linkButton = (text, href, props = {}, iconName = null) =>
  h("a", { class: "button", href, ...props }, iconName && icon(iconName), h("span", {}, text));

/** The empty state of a view, with an *action* to take, and optional *details* below. */
export const emptyView = (iconName, title, text, action, details = null) =>
  h(
    "div",
    { key: "empty", class: "empty" },
    icon(iconName),
    h("h1", {}, title),
    h("p", {}, text),
    h("p", { class: "row" }, action),
    details,
  );

/** What a view shows until its first response. */
export const loadingView = () =>
  h("div", { key: "loading", class: "empty", role: "status" }, icon("wait"), h("p", {}, t("common.loading")));

/** Join those class names that are not false. */
export const classes = (...names) => names.filter(Boolean).join(" ");

/** The style that places a *box* in a picture; its left, top, width and height are shares of the picture. */
export function boxStyle(box) {
  const [left, top, width, height] = box.map((share) => `${share * 100}%`);
  return { left, top, width, height };
}

export const outline = (box) => h("i", { class: "box", style: boxStyle(box) });

/** The hint at a shortcut within a button. */
export const keyHint = (key) => h("kbd", { "aria-hidden": "true" }, key);

/** Render *content* at the end of *parent*, outside of the current view. Return a function that removes it. */
export function mount(content, parent) {
  const container = document.createElement("div");
  container.style.display = "contents";
  parent.append(container);
  render(content, container);
  return () => {
    render(null, container);
    container.remove();
  };
}

export const count = (n) => format("NumberFormat").format(n);
const decimal = (n) => format("NumberFormat", { minimumFractionDigits: 1, maximumFractionDigits: 1 }).format(n);

/** 84 ms, 2.5 s, 1 min 12 s, 3 h 5 min. */
export function duration(ms) {
  if (ms < 950) return `${Math.round(ms)} ms`;
  if (ms < 59_500) return `${ms < 9950 ? decimal(ms / 1000) : Math.round(ms / 1000)} s`;
  const s = Math.round(ms / 1000);
  if (s < 3600) return s % 60 ? `${Math.floor(s / 60)} min ${s % 60} s` : `${s / 60} min`;
  const min = Math.round(s / 60);
  return min % 60 ? `${Math.floor(min / 60)} h ${min % 60} min` : `${min / 60} h`;
}

export function size(bytes) {
  if (bytes < 999_500) return `${Math.max(Math.sign(bytes), Math.round(bytes / 1000))} kB`;
  return bytes < 999_950_000 ? `${decimal(bytes / 1e6)} MB` : `${decimal(bytes / 1e9)} GB`;
}

const date = (options) => (at) => format("DateTimeFormat", options).format(new Date(at));
export const clock = date({ hour: "2-digit", minute: "2-digit" });
export const exactClock = date({ hour: "2-digit", minute: "2-digit", second: "2-digit" });
export const shortDay = date({ day: "numeric", month: "short" });
export const dayAndTime = date({ dateStyle: "medium", timeStyle: "short" });
const longDay = date({ weekday: "long", day: "numeric", month: "long" });
const dayWithYear = date({ day: "numeric", month: "long", year: "numeric" });

const DAY_MS = 86_400_000;

/** A day as a heading: a short name, the date, and how many `days` ago it was. */
export function day(at, now) {
  const midnight = (moment) => new Date(moment).setHours(0, 0, 0, 0);
  const days = Math.round((midnight(now) - midnight(at)) / DAY_MS);
  if (days === 0) return { name: t("common.today"), date: longDay(at), days };
  if (days === 1) return { name: t("common.yesterday"), date: longDay(at), days };
  return { name: capital(days < 300 ? longDay(at) : dayWithYear(at)), date: "", days };
}

/** Spanish and others write the names of days in lower case, but a heading begins with a capital. */
const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** "a", "a and b", "a, b and c". */
export const listed = (words) => format("ListFormat").format(words);

let hiding;
/** Show a message for a few seconds, with an optional action, which may ask for more `ms`. */
export function toast(text, action) {
  const container = document.getElementById("toast");
  const hide = () => render(null, container);
  const run = () => {
    hide();
    action.run();
  };
  clearTimeout(hiding);
  hide(); // a press on the previous action must not run the new one
  render([h("span", {}, text), action && button(action.text, { kind: "plain", onClick: run })], container);
  hiding = setTimeout(hide, action?.ms ?? 8000);
}

/** Copy a text to the clipboard; *what* names it in the message, such as "3 links", and *notes* follow. */
export async function copy(text, what, notes = []) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // The Clipboard API needs HTTPS or localhost; execCommand works everywhere else.
    if (!copySelected(text)) return askToCopy(text, notes);
  }
  toast([t("common.copied", { what }), ...notes].join(" "));
}

function copySelected(text) {
  const before = /** @type {HTMLElement} */ (document.activeElement);
  const field = createRef();
  // A modal dialog lets nothing outside of it have the focus.
  const parent = document.querySelector("dialog[open]") ?? document.body;
  const remove = mount(
    h("textarea", { ref: field, class: "unseen", readOnly: true, "aria-hidden": "true", value: text }),
    parent,
  );
  field.current.select();
  const done = document.execCommand("copy");
  remove();
  before?.focus({ preventScroll: true });
  return done;
}

function askToCopy(text, notes) {
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "copy-title" },
    h("h2", { id: "copy-title" }, t("common.copyYourself")),
    h("p", {}, t("common.copyYourselfHelp")),
    h("textarea", { readOnly: true, rows: 6, "aria-labelledby": "copy-title", value: text }),
    notes.map((note) => h("p", {}, note)),
  );
  dialog.querySelector("textarea").select();
}

/** Whether *node* takes keyboard input, so that keys are not shortcuts. */
export const isTyping = (node) => node.matches("input:not([type=checkbox], [type=radio]), textarea, select");

/** Navigate to a route, even if it is the current one. */
export function go(hash) {
  if (location.hash === hash) dispatchEvent(new Event("hashchange"));
  else location.hash = hash;
}

/** Whether a dialog owns an event of the keyboard. The same key may just have closed that dialog. */
export const isForDialog = ({ target }) => Boolean(document.querySelector("dialog[open]") ?? target.closest("dialog"));

/** Open a modal dialog. `unsaved-work.js` closes it on Escape, on a click on the backdrop, and on navigation. */
export function openDialog(props, ...children) {
  const { onClose, ...rest } = props;
  const ref = createRef();
  const remove = mount(h("dialog", { ...rest, ref }, ...children), document.getElementById("layer"));
  const dialog = ref.current;
  dialog.addEventListener("close", () => {
    if (dialog.open || dialog.hasAttribute("data-sending")) return; // see `submitDialog`
    remove();
    onClose?.();
  });
  // The second click of a double click was not meant for the dialog, except within `data-repeats`.
  const isStray = ({ detail, target }) => detail > 1 && !target.closest("[data-repeats]");
  dialog.addEventListener("click", (event) => isStray(event) && event.stopImmediatePropagation(), true);
  dialog.showModal();
  return dialog;
}

/** Call back once, when *node* is within *rootMargin* of the viewport. Return a function that stops waiting. */
export function whenVisible(node, callback, rootMargin = "0px") {
  function check(entries) {
    if (!entries.some(({ isIntersecting }) => isIntersecting)) return;
    observer.disconnect();
    callback();
  }
  const observer = new IntersectionObserver(check, { rootMargin });
  observer.observe(node);
  return () => observer.disconnect();
}
