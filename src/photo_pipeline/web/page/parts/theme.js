// The light or dark theme: that of the system, or the one chosen in this browser.

import { remember, rememberedString } from "./storage.js";
import { t } from "./text.js";

const THEMES = ["system", "light", "dark"];
const STORED = "theme";

/** Apply the theme, and let *button* change it. */
export function showTheme(button, name = rememberedString(STORED)) {
  const chosen = THEMES.includes(name) ? name : THEMES[0];
  const next = THEMES[(THEMES.indexOf(chosen) + 1) % THEMES.length];
  const now = t(`frame.themes.${chosen}`);
  document.documentElement.dataset.theme = chosen;
  button.querySelector("use").setAttribute("href", `#i-${chosen}`);
  button.title = t("frame.colours", { now });
  button.setAttribute("aria-label", t("frame.changeColours", { now, next: t(`frame.themes.${next}`) }));
  button.onclick = () => {
    remember(STORED, next);
    showTheme(button, next);
  };
}
