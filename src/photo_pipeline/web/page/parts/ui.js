// DOM helpers, and formatting of numbers, times and sizes.

import { format, t } from "./text.js";

/**
 * Make an element. `on…` are listeners, `size` sets styles, the rest are attributes; null and false are left out.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, any>} [props]
 */
export function el(tag, props, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(props ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) node.addEventListener(name.slice(2), value);
    else if (name === "size") Object.assign(node.style, value);
    else node.setAttribute(name, value === true ? "" : value);
  }
  node.append(...present(children));
  return node;
}

/** The focused element if it is within *node*, else null. */
export const focusedIn = (node) =>
  node.contains(document.activeElement) ? /** @type {HTMLElement} */ (document.activeElement) : null;

/** Flatten children, and drop null, undefined and false. */
export const present = (children) =>
  [children].flat(9).filter((child) => child !== null && child !== undefined && child !== false);

/** Replace the children of *parent*, except those that are unchanged or have the focus. */
export function update(parent, ...children) {
  const fresh = present(children);
  fresh.forEach((child, n) => {
    const old = parent.childNodes[n];
    if (!old) parent.append(child);
    else if (!child.isEqualNode?.(old) && old.textContent !== child && !old.contains(document.activeElement))
      old.replaceWith(child);
  });
  while (parent.childNodes.length > fresh.length) parent.lastChild.remove();
}

/** Replace the children of *parent*, and move the focus to the new button with the same `data-press`. */
export function renew(parent, ...children) {
  const pressed = focusedIn(parent)?.dataset.press;
  if (!pressed) return update(parent, ...children);
  parent.replaceChildren(...present(children));
  parent.querySelector(`[data-press="${CSS.escape(pressed)}"]`)?.focus();
}

const SVG = "http://www.w3.org/2000/svg";

export function svg(tag, attributes, ...children) {
  const node = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...children);
  return node;
}

/** An icon of the sprite in index.html. It is decorative, so it needs a text beside it. */
export const icon = (name) => svg("svg", { class: "icon", "aria-hidden": "true" }, svg("use", { href: `#i-${name}` }));

export function button(text, props = {}, iconName = null) {
  const { kind = null, ...rest } = props;
  return el(
    "button",
    { type: "button", class: kind, ...rest },
    iconName && icon(iconName),
    text && el("span", {}, text),
  );
}

export const linkButton = (text, href, props = {}, iconName = null) =>
  el("a", { class: "button", href, ...props }, iconName && icon(iconName), el("span", {}, text));

/** The empty state of a view, with an *action* to take. */
export const emptyView = (iconName, title, text, action) =>
  el(
    "div",
    { class: "empty" },
    icon(iconName),
    el("h1", {}, title),
    el("p", {}, text),
    el("p", { class: "row" }, action),
  );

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

export const size = (bytes) =>
  bytes < 999_500 ? `${Math.max(1, Math.round(bytes / 1000))} kB` : `${decimal(bytes / 1e6)} MB`;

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
  clearTimeout(hiding);
  const run = () => {
    container.replaceChildren();
    action.run();
  };
  container.replaceChildren(
    el("span", {}, text),
    ...(action ? [button(action.text, { kind: "plain", onclick: run })] : []),
  );
  hiding = setTimeout(() => container.replaceChildren(), action?.ms ?? 8000);
}

/** Copy a text to the clipboard; *what* names it in the message, such as "3 links". */
export async function copy(text, what) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // The Clipboard API needs HTTPS or localhost; execCommand works everywhere else.
    if (!copySelected(text)) return askToCopy(text);
  }
  toast(t("common.copied", { what }));
}

function copySelected(text) {
  const before = focusedIn(document);
  const field = el("textarea", { class: "unseen", readonly: true, "aria-hidden": "true" }, text);
  // A modal dialog lets nothing outside of it have the focus.
  (document.querySelector("dialog[open]") ?? document.body).append(field);
  field.select();
  const done = document.execCommand("copy");
  field.remove();
  before?.focus({ preventScroll: true });
  return done;
}

function askToCopy(text) {
  const field = el("textarea", { readonly: true, rows: 6, "aria-labelledby": "copy-title" }, text);
  openDialog(
    { class: "ask", "aria-labelledby": "copy-title" },
    el("h2", { id: "copy-title" }, t("common.copyYourself")),
    el("p", {}, t("common.copyYourselfHelp")),
    field,
  );
  field.select();
}

/** Whether *node* takes keyboard input, so that keys are not shortcuts. */
export const isTyping = (node) => node.matches("input:not([type=checkbox], [type=radio]), textarea, select");

/** Navigate to a route, even if it is the current one. */
export function go(hash) {
  if (location.hash === hash) dispatchEvent(new Event("hashchange"));
  else location.hash = hash;
}

/** Open a modal dialog that Escape or a click on the backdrop closes. */
export function openDialog(props, ...children) {
  const { onclose, ...rest } = props;
  const dialog = el("dialog", rest, ...children);
  dialog.addEventListener("close", () => {
    dialog.remove();
    onclose?.();
  });
  dialog.addEventListener("click", (event) => {
    if (event.target === dialog) dialog.close();
  });
  // The second click of a double click was not meant for the dialog, except within `data-repeats`.
  const isStray = ({ detail, target }) => detail > 1 && !target.closest("[data-repeats]");
  dialog.addEventListener("click", (event) => isStray(event) && event.stopImmediatePropagation(), true);
  document.getElementById("layer").append(dialog);
  dialog.showModal();
  return dialog;
}
