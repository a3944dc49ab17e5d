// Keyboard shortcuts and their help. A view may have its own; none works in a text field.

import { isDeletionUndoable } from "../service/deletion.js";
import { may } from "../service/session.js";
import { choose } from "../uploads/choose.js";
import { h, useLayoutEffect } from "./preact.js";
import { remember, rememberedString } from "./storage.js";
import { keyName, parts, t, textAt } from "./text.js";
import { button, go, isForDialog, isTyping, openDialog } from "./ui.js";

/** The locale sections with shortcuts: each has a `name`, and `keys` with descriptions. */
const AREAS = ["frame", "gallery", "search", "photo", "uploads", "review"];
const ROUTES = { p: "#/photos", u: "#/uploads/latest", o: "#/operations", r: "#/review" };
/** @type {Record<string, Api.Scope[]>} The shortcuts that the help lists only with one of these scopes. */
const SCOPES = {
  u: ["upload"],
  "g o": ["operate"],
  "g r": ["review"],
  p: ["operate"],
  r: ["review"],
  "Ctrl z": ["operate", "review"],
};
const OFF = "single-keys-off";

/** Whether single characters are shortcuts: speech input types them by accident. */
export const singleKeys = () => !rememberedString(OFF);

function setSingleKeys(on) {
  remember(OFF, on ? "" : "yes");
  showHints();
}

/** The style sheet hides the keys on buttons while they do nothing. */
const showHints = () => document.body.classList.toggle("no-single-keys", !singleKeys());

/** In right-to-left languages the next photo is to the left, so the arrows are swapped. */
const turned = () =>
  getComputedStyle(document.body).direction === "rtl" ? { ArrowLeft: "ArrowRight", ArrowRight: "ArrowLeft" } : {};

let viewKeys = {};

/**
 * Set the shortcuts of the current view. Those with Ctrl or ⌘ are named like "ctrl a".
 * @param {Record<string, (event: KeyboardEvent) => unknown>} keys Each returns whether it has handled the key.
 */
export function useKeys(keys) {
  useLayoutEffect(() => {
    viewKeys = keys;
    return () => {
      viewKeys = {};
    };
  });
}

/** Handle shortcuts. The global ones take precedence over those of the view. */
export function handleKeys() {
  let before = "";
  showHints();
  document.getElementById("help").addEventListener("click", help);
  addEventListener("keydown", (event) => {
    const { key } = event;
    const target = /** @type {Element} */ (event.target);
    const typing = isTyping(target);
    const presses = (key === " " || key === "Enter") && target.matches("button, a, summary, input");
    // A held key acts once; only arrows and typing repeat. Another button may have the focus by now.
    if (event.repeat && !key.startsWith("Arrow") && !typing) {
      if (presses) event.preventDefault();
      return;
    }
    if (event.altKey || typing || isForDialog(event)) return;
    const control = event.ctrlKey || event.metaKey;
    if (!control && key.length === 1 && key !== " " && !singleKeys()) return;
    const name = control ? `ctrl ${key.toLowerCase()}` : (turned()[key] ?? key);
    const route = before === "g" ? ROUTES[name] : undefined;
    before = name;
    const everywhere = { "/": search, u: () => choose(), "?": help }[name];
    if (route) go(route);
    else if (everywhere) everywhere();
    else {
      if (presses) return; // they belong to the focused element
      if (!viewKeys[name]?.(event)) return;
    }
    event.preventDefault();
  });
}

function search() {
  const focus = () => document.getElementById("search")?.focus();
  if (!document.getElementById("search")) {
    addEventListener("hashchange", focus, { once: true });
    go("#/photos");
  }
  focus();
}

function help() {
  const row = ([keys, text]) => [
    h(
      "dt",
      {},
      keys.split(" ").map((key) => h("kbd", {}, keyName(key))),
    ),
    h("dd", {}, text),
  ];
  const isAllowed = (keys) => (keys === "Ctrl z" && isDeletionUndoable()) || (SCOPES[keys]?.some(may) ?? true);
  const areas = AREAS.filter((name) => name !== "review" || may("review"))
    .map(textAt)
    .filter((area) => area?.keys);
  const dialog = openDialog(
    { class: "help", "aria-labelledby": "help-title" },
    h(
      "header",
      {},
      h("h2", { id: "help-title" }, t("frame.keysTitle")),
      button(null, { kind: "quiet square", "aria-label": t("common.close"), onClick: () => dialog.close() }, "cross"),
    ),
    h(
      "div",
      {},
      areas.map(({ name, keys }) =>
        h(
          "section",
          {},
          h("h3", {}, name),
          h(
            "dl",
            {},
            Object.entries(keys)
              .filter(([key]) => isAllowed(key))
              .flatMap(row),
          ),
        ),
      ),
    ),
    h(
      "label",
      { class: "choice" },
      h("input", {
        type: "checkbox",
        checked: singleKeys(),
        onChange: ({ currentTarget }) => setSingleKeys(currentTarget.checked),
      }),
      h("span", {}, h("b", {}, t("frame.singleKeys")), h("small", {}, t("frame.singleKeysHelp"))),
    ),
    h(
      "p",
      {},
      may("upload") && `${t("frame.dropHelp")} `,
      parts("frame.apiHelp", { api: h("a", { href: "docs" }, t("frame.api")) }),
    ),
  );
}
