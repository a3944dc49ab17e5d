// The account button in the top bar: who is signed in, and Sign out.

import { signOut, tokenOwner, userName } from "../service/session.js";
import { h, render } from "./preact.js";
import { t } from "./text.js";
import { button, openDialog, toast } from "./ui.js";

export function showAccount() {
  const name = tokenOwner() ?? userName();
  render(name && accountButton(name), document.getElementById("account"));
}

function accountButton(name) {
  const label = t("frame.account", { name });
  const props = { kind: "quiet", "aria-label": label, "aria-haspopup": "dialog", onClick: () => openMenu(name, label) };
  return button(name, props, "person");
}

function openMenu(name, label) {
  function leave() {
    menu.close();
    signOut().catch((error) => toast(t("frame.notSignedOut", { reason: error.message })));
  }
  const menu = openDialog(
    { class: "menu", "aria-label": label },
    h("p", {}, t("frame.signedIn", { name })),
    button(t("frame.signOut"), { kind: "quiet wide", onClick: leave }),
  );
}
