// The actions for one cause. Where a retry cannot help, discarding comes first.

import { failure } from "../../parts/messages.js";
import { reason, t } from "../../parts/text.js";
import { button, duration, el, focusedIn, icon, renew, toast } from "../../parts/ui.js";
import { recount } from "../../service/counts.js";
import { discardGroup, dryRunGroup, replayGroup } from "../../service/failures.js";

/** Buttons for a cause, and the result of the last one; *changed* is called after a replay or a discard. */
export function actionsOf({ fingerprint, error: { code } }, isEvent, changed) {
  const buttons = el("div", { class: "row" });
  const result = el("p", { class: "result", role: "status" });
  let helps = failure(code).again;
  let n = 0;
  let confirming = false; // whether the confirmation of a discard is shown
  let busy = false;

  const focus = (name) => /** @type {HTMLElement} */ (buttons.querySelector(`[data-press="${name}"]`))?.focus();
  const showResult = (name, text) => result.replaceChildren(icon(name), el("span", {}, text));

  /** Run *work* on all *n* with the buttons disabled, and show any error. */
  const act = (work) => async () => {
    const { press: pressed } = focusedIn(document).dataset;
    busy = true;
    buttons.querySelectorAll("button").forEach((one) => Object.assign(one, { disabled: true }));
    try {
      await work(n);
    } catch (error) {
      showResult("alert", t("operations.didNotWork", { reason: error.message }));
    }
    busy = confirming = false;
    draw();
    // A disabled button loses the focus.
    if (document.activeElement === document.body) focus(pressed);
  };
  const attempt = act(async () => {
    showResult("wait", t("operations.trying"));
    const dryRun = await dryRunGroup(fingerprint);
    if (!dryRun.error) {
      showResult("check", t("operations.worksNow", { time: duration(dryRun.work_ms) }));
      helps = true;
    } else if (dryRun.error.fingerprint === fingerprint) showResult("alert", t("operations.sameFault"));
    else showResult("alert", t("operations.otherFault", { fault: failure(dryRun.error.code).title.toLowerCase() }));
  });
  const replay = act(async (all) => {
    const refused = await replayGroup(fingerprint);
    toast(
      refused.length
        ? t("operations.notReplayed", { n: refused.length, reason: reason(refused[0].code, refused[0].detail) })
        : t("operations.replayed", { n: all }),
    );
    finish();
  });
  const discard = act(async (all) => {
    await discardGroup(fingerprint);
    toast(t("operations.discarded", { n: all }));
    finish();
  });
  function finish() {
    recount(0);
    changed();
  }

  const confirmDiscard = (now) => () => {
    confirming = now;
    draw();
    focus(now ? "keep" : "discard");
  };
  const press = (name, text, onclick, more = {}, iconName = null) =>
    button(t(`operations.${text}`, { n }), { "data-press": name, onclick, ...more }, iconName);

  function draw() {
    if (busy) return;
    const removal = press("discard", "discard", confirmDiscard(true), { kind: "risky" });
    const dryRun = !isEvent && press("try", "tryOne", attempt);
    const again = press("replay", "replay", replay, {}, "again");
    if (confirming)
      renew(
        buttons,
        el("span", {}, t("operations.discardQuestion", { n })),
        press("sure", "discardN", discard, { kind: "main alarm" }),
        press("keep", "keep", confirmDiscard(false)),
      );
    else if (helps) renew(buttons, dryRun, again, removal);
    else renew(buttons, removal, dryRun || again); // events have no dry run
  }
  return {
    node: el("div", { class: "actions" }, buttons, result),
    update({ count }) {
      n = count;
      draw();
    },
  };
}
