// Whether the photo is public, why not, and the button that hides or publishes it.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, dayAndTime, icon } from "../../parts/ui.js";
import { maySetPrivate, setPrivate, showToGuests } from "../../parts/visibility.js";
import { tokenOwner } from "../../service/session.js";
import { isPublicOnceReady, mayBeCached, whyNotPublic } from "../../service/visibility.js";

/** The `symbol`, the `title` and the `explanation` of a photo's visibility. */
function describe(photo) {
  const reason = whyNotPublic(photo);
  if (!reason) return { symbol: "review", title: t("visibility.public"), explanation: null };
  if (isPublicOnceReady(photo)) {
    const explanation = t(reason === "checking" ? "visibility.onceReleased" : "visibility.onceReady");
    return { symbol: "wait", title: t("visibility.badges.waiting"), explanation };
  }
  const because = t("visibility.because", { reason: t(`visibility.reasons.${reason}`) });
  const isCached = ["private", "held"].includes(reason) && mayBeCached(photo);
  return {
    symbol: "lock",
    title: t(reason === "private" ? "visibility.private" : "visibility.notPublic"),
    explanation: isCached ? `${because} ${t("visibility.cached")}` : because,
  };
}

const guestsButton = (photo) =>
  button(t("visibility.showToGuests"), { kind: "plain", onClick: () => showToGuests(photo) });

/** @param {Api.StatusDocument} photo */
export function visibility(photo) {
  const { symbol, title, explanation } = describe(photo);
  const onClick = ({ detail }) => detail < 2 && setPrivate([photo], !photo.private); // a double click switches once
  const isLocked = tokenOwner() && photo.private && !photo.private_by_owner;
  const mayChange = maySetPrivate() && !isLocked;
  return h(
    "section",
    { class: "visibility" },
    h("h2", {}, icon(symbol), title),
    mayChange && button(t(photo.private ? "visibility.publish" : "visibility.hide"), { kind: "plain", onClick }),
    explanation && h("p", {}, explanation),
    photo.published_at && h("p", {}, t("visibility.publishedAt", { time: dayAndTime(photo.published_at) })),
    isLocked && h("p", {}, t("visibility.locked")),
    photo.hidden_from_guests && h("p", {}, t("visibility.hiddenFromGuests"), " ", mayChange && guestsButton(photo)),
  );
}
