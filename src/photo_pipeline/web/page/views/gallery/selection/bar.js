// Renders the bar with the size of the selection and its actions.

import { keyName, t } from "../../../parts/text.js";
import { button, el, openDialog } from "../../../parts/ui.js";
import { ACTIONS, isAllowed } from "./actions.js";
import { MAX_COMPARED } from "./compare.js";

/**
 * @param {import("./controller.js").SelectionController} controller
 * @param {(action: string) => void} run
 */
export function selectionBar(controller, run) {
  const { selection } = controller;
  const number = el("b", { role: "status" });
  const all = button(null, { kind: "plain", onclick: () => controller.selectEverything() });
  const allowed = Object.keys(ACTIONS).filter(isAllowed);
  const buttons = Object.fromEntries(allowed.map((name) => [name, actionButton(name, run)]));
  const more = { kind: "others", "aria-haspopup": "dialog", onclick: () => openMenu(buttons, run) };
  const clear = { kind: "clear square", "aria-label": t("gallery.clear"), onclick: () => controller.clear() };
  const node = el(
    "section",
    { class: "selection", "aria-label": t("gallery.selected"), hidden: true },
    el("p", {}, number, all),
    el("div", {}, Object.values(buttons), button(t("gallery.more"), more, "down")),
    button(null, clear, "cross"),
  );

  function draw() {
    node.hidden = selection.isEmpty;
    if (selection.isEmpty) return;
    const { size } = selection;
    const text = size === null ? t("gallery.allSelected") : t("gallery.nSelected", { n: size });
    if (number.textContent !== text) number.textContent = text;
    const n = controller.total;
    all.hidden = Boolean(selection.everything) || (n !== null && size >= n);
    all.replaceChildren(n === null ? t("gallery.selectAll") : t("gallery.selectAllOf", { n }));
    buttons.compare.disabled = !(size > 1 && size <= MAX_COMPARED);
  }
  return { node, draw };
}

function actionButton(name, run) {
  const { key, icon, second } = ACTIONS[name];
  const node = button(t(`gallery.actions.${name}`), { kind: second ? "second" : null, onclick: () => run(name) }, icon);
  node.append(el("kbd", { "aria-hidden": "true" }, keyName(key.slice(0, 3))));
  return node;
}

/** Open the menu with the actions that do not fit into the bar of a phone. */
function openMenu(buttons, run) {
  const choose = (name) => () => {
    menu.close();
    run(name);
  };
  const rows = Object.entries(buttons).filter(([name]) => ACTIONS[name].second);
  const menu = openDialog(
    { class: "menu actions", "aria-label": t("gallery.more") },
    rows.map(([name, { disabled }]) =>
      button(t(`gallery.actions.${name}`), { kind: "quiet wide", disabled, onclick: choose(name) }, ACTIONS[name].icon),
    ),
  );
}
