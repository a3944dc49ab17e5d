// The top bar: its texts, the language and the theme.

import { hasTrash } from "../service/trash.js";
import { h, render } from "./preact.js";
import { chooseLanguage, language, languages, t } from "./text.js";
import { showTheme } from "./theme.js";

const ATTRIBUTES = { label: "aria-label", title: "title" };

const textOf = (node, attribute) => t(`frame.${node.dataset[attribute]}`);

/** Fill in the texts of index.html in the current language. */
function showTexts() {
  document.documentElement.lang = language();
  document.documentElement.dir = t("language.direction");
  for (const node of document.querySelectorAll("[data-text]")) node.textContent = textOf(node, "text");
  for (const [name, attribute] of Object.entries(ATTRIBUTES))
    for (const node of document.querySelectorAll(`[data-${name}]`)) node.setAttribute(attribute, textOf(node, name));
  document.querySelector(".language span").textContent = language();
  showTheme(document.getElementById("theme"));
}

/** Show the link to the trash if the current user has one. */
export async function showTrashLink() {
  document.querySelector("[data-place=trash]").toggleAttribute("hidden", !(await hasTrash()));
}

/** Render the bar. *changed* is called after the user has chosen another language. */
export function showFrame(changed) {
  /** @type {HTMLSelectElement} */
  const select = document.querySelector("#language");
  const options = Object.entries(languages).map(([code, name]) => h("option", { value: code, lang: code }, name));
  render(options, select);
  select.value = language();
  select.addEventListener("change", () => {
    chooseLanguage(select.value);
    showTexts();
    changed();
  });
  showTexts();
}
