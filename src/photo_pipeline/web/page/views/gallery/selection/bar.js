// Renders the bar with the size of the selection and its actions.

import { h } from "../../../parts/preact.js";
import { keyName, t } from "../../../parts/text.js";
import { button, icon, keyHint, openDialog } from "../../../parts/ui.js";
import { ACTIONS, isAllowed } from "./actions.js";
import { MAX_COMPARED } from "./compare.js";

/**
 * @param {import("./controller.js").SelectionController} controller
 * @param {(action: string) => void} run
 */
export function selectionBar(controller, run) {
  const { selection } = controller;
  const { size } = selection;
  const { total } = controller;
  const hasAll = total === null || size === null ? Boolean(selection.everything) : size >= total;
  const allText = total === null ? t("gallery.selectAll") : t("gallery.selectAllOf", { n: total });
  const more = { kind: "others", "aria-haspopup": "dialog", onClick: () => openMenu(size, run) };
  const clear = { kind: "clear square", "aria-label": t("gallery.clear"), onClick: () => controller.clear() };
  return h(
    "section",
    { class: "selection", "aria-label": t("gallery.selected"), hidden: selection.isEmpty },
    h(
      "p",
      {},
      h("b", { role: "status" }, size === null ? t("gallery.allSelected") : t("gallery.nSelected", { n: size })),
      h(
        "button",
        { type: "button", class: "plain", hidden: hasAll, onClick: () => controller.selectEverything() },
        allText,
      ),
    ),
    h(
      "div",
      {},
      allowedActions().map((name) => actionButton(name, size, run)),
      button(t("gallery.more"), more, "down"),
    ),
    button(null, clear, "cross"),
  );
}

const allowedActions = () => Object.keys(ACTIONS).filter(isAllowed);
const isDisabled = (name, size) => name === "compare" && !(size > 1 && size <= MAX_COMPARED);

function actionButton(name, size, run) {
  const action = ACTIONS[name];
  return h(
    "button",
    {
      type: "button",
      class: action.second ? "second" : null,
      disabled: isDisabled(name, size),
      onClick: () => run(name),
    },
    icon(action.icon),
    h("span", {}, t(`gallery.actions.${name}`)),
    keyHint(keyName(action.key.slice(0, 3))),
  );
}

/** Open the menu with the actions that do not fit into the bar of a phone. */
function openMenu(size, run) {
  function item(name) {
    const onClick = () => {
      menu.close();
      run(name);
    };
    const disabled = isDisabled(name, size);
    return button(t(`gallery.actions.${name}`), { kind: "quiet wide", disabled, onClick }, ACTIONS[name].icon);
  }
  const names = allowedActions().filter((name) => ACTIONS[name].second);
  const menu = openDialog({ class: "menu actions", "aria-label": t("gallery.more") }, names.map(item));
}
