// The actions for one cause. Where a retry cannot help, discarding comes first.

import { useFocusFallback } from "../../parts/hooks.js";
import { failure, reason } from "../../parts/messages.js";
import { h, useRef, useState } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, duration, icon, toast } from "../../parts/ui.js";
import { recount } from "../../service/counts.js";
import { discardGroup, dryRunGroup, replayGroup } from "../../service/failures.js";

/** Buttons for a cause, and the result of the last one; *changed* is called after a replay or a discard. */
export function CauseActions({ cause, isEvent, changed }) {
  const { fingerprint, count: n } = cause;
  const helps = failure(cause.error.code).again;
  const [isTested, setTested] = useState(false);
  const [questioned, setQuestioned] = useState(null); // the cause as it was when the question to discard it opened
  const [isBusy, setBusy] = useState(false);
  const [result, setResult] = useState(null);
  const safeButton = useRef(null); // it opens or closes the question, and discards nothing
  const root = useRef(null);
  useFocusFallback(root, () => safeButton.current.focus());

  const showResult = (iconName, text) => setResult({ iconName, text, lastDiedAt: cause.last_died_at });
  const isDisproved = result?.iconName === "check" && result.lastDiedAt !== cause.last_died_at; // by a later failure

  /** Run *work* with the buttons disabled, and show any error. */
  async function run(work) {
    setBusy(true);
    try {
      await work();
    } catch (error) {
      showResult("alert", t("operations.didNotWork", { reason: error.message }));
    }
    setBusy(false);
    setQuestioned(null);
  }

  async function tryOne() {
    showResult("wait", t("operations.trying"));
    const dryRun = await dryRunGroup(fingerprint);
    setTested(true); // it takes only the oldest photo, and a replay may help the others
    if (!dryRun.error) showResult("check", t("operations.worksNow", { time: duration(dryRun.work_ms) }));
    else if (dryRun.error.fingerprint === fingerprint) showResult("alert", t("operations.sameFault", { n }));
    else showResult("alert", t("operations.otherFault", { fault: failure(dryRun.error.code).title.toLowerCase() }));
  }

  async function replay() {
    setResult(null);
    const refused = await replayGroup(fingerprint);
    const [first] = refused;
    if (first) toast(t("operations.notReplayed", { n: refused.length, reason: reason(first.code, first.detail) }));
    else toast(t("operations.replayed", { n }));
    finish();
  }

  async function discard() {
    const discarded = await discardGroup(questioned);
    toast(t("operations.discarded", { n: discarded }));
    finish();
  }

  function finish() {
    recount(0);
    changed();
  }

  // Unlike `disabled`, `aria-disabled` leaves the focus on the button.
  const action = (name, onClick, props = {}, iconName = null) =>
    button(
      t(`operations.${name}`, { n: questioned?.count ?? n }),
      { key: name, "aria-disabled": isBusy, onClick: isBusy ? null : onClick, ...props },
      iconName,
    );

  function buttons() {
    if (questioned)
      return [
        h("span", {}, t("operations.discardQuestion", { n: questioned.count })),
        action("discardN", () => run(discard), { kind: "main alarm" }),
        action("keep", () => setQuestioned(null), { ref: safeButton }),
      ];
    const removal = action("discard", () => setQuestioned(cause), { ref: safeButton, kind: "risky" });
    const dryRun = !isEvent && action("tryOne", () => run(tryOne)); // events have no dry run
    const again = (helps || isTested || isEvent) && action("replay", () => run(replay), {}, "again");
    return [!helps && [removal], dryRun, again, helps && [removal]]; // a button that moved would lose the focus
  }

  return h(
    "div",
    { ref: root, class: "actions" },
    h("div", { class: "row" }, buttons()),
    h(
      "p",
      { class: "result", role: "status" },
      result && !isDisproved && [icon(result.iconName), h("span", {}, result.text)],
    ),
  );
}
