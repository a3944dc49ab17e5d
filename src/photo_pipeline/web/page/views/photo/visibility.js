// Whether the photo is public, why not, and the button that hides or publishes it.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, icon } from "../../parts/ui.js";
import { maySetPrivate, setPrivate } from "../../parts/visibility.js";
import { isLockedOut, whyNotPublic } from "../../service/visibility.js";

/** @param {Api.StatusDocument} photo */
export function visibility(photo) {
  const reason = whyNotPublic(photo);
  const title = reason
    ? t(reason === "private" ? "visibility.private" : "visibility.notPublic")
    : t("visibility.public");
  const onClick = ({ detail }) => detail < 2 && setPrivate([photo], !photo.private); // a double click switches once
  return h(
    "section",
    { class: "visibility" },
    h("h2", {}, icon(reason ? "lock" : "review"), title),
    maySetPrivate() && button(t(photo.private ? "visibility.publish" : "visibility.hide"), { kind: "plain", onClick }),
    reason && h("p", {}, t("visibility.because", { reason: t(`visibility.reasons.${reason}`) })),
    isLockedOut(photo) && h("p", { class: "soft" }, t("visibility.lockedOut")),
  );
}
