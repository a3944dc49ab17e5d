// The panel of the single review: why the photo waits, the verdict buttons or a form, and the facts.

import { h, useLayoutEffect, useRef } from "../../../parts/preact.js";
import { t } from "../../../parts/text.js";
import { button, emptyView, icon, keyHint, linkButton } from "../../../parts/ui.js";
import { approveForm } from "../approve-form.js";
import { dismissedKind, isApprovable, isDismissible, lacksRenditions } from "../choices.js";
import { isCoverable, originalNotice } from "../covering.js";
import { facts, watermark, why, writtenTexts } from "../facts.js";
import { sentences } from "../outcome.js";
import { RejectForm } from "../reject-form.js";
import { CAUSES, causeFilter } from "../reports.js";
import { tabs, undoText } from "../tabs.js";
import { latest } from "../verdicts.js";
import { awaitsCover } from "../viewer.js";
import { PAGE } from "../waiting.js";

const FORM_NOTICES = ["changedDuringForm", "leftDuringForm"];

const scrollToNotice = (notice) => notice?.scrollIntoView({ block: "nearest" });

/**
 * @param {object} props
 * @param {import("./state.js").ReviewState} props.state
 * @param {import("./shown-picture.js").ShownPicture} props.picture
 * @param {Record<string, (event?) => unknown>} props.actions
 * @param {{current: object}} props.shortcuts Gets the shortcuts of the form for a rejection.
 */
export function Panel({ state, picture, actions, shortcuts }) {
  const { shown: item, complete, items, form } = state;
  const { settle, closeForm, undoDecision } = actions;
  const version = `${item.id} ${item.revision} ${item.report_count}`;
  const ref = useRef(null);
  useLayoutEffect(() => {
    ref.current.scrollTop = 0;
  }, [version, form]);

  function choice(name, iconName, key, kind, text = t(`review.${name}`)) {
    const hasNoPicture = picture.broken || awaitsCover(item);
    const needsNoPicture = name === "reject" || (name === "dismiss" && picture.broken && lacksRenditions(item));
    const isPossible = hasNoPicture ? needsNoPicture : !state.unveiled || picture.ready;
    return h(
      "button",
      { type: "button", class: kind, "data-name": name, "aria-disabled": !isPossible, onClick: actions[name] },
      icon(iconName),
      h("span", {}, text),
      keyHint(key),
    );
  }

  function choices() {
    const reject = choice("reject", "cross", "R");
    const cover = isCoverable(item) && choice("cover", "cover", "C", "quiet covering", t("cover.open"));
    const dismissText = t(`review.dismiss.${dismissedKind(item)}`, { n: item.report_count });
    if (!isApprovable(item)) return [reject, choice("dismiss", "check", "D", "main", dismissText), cover];
    return [
      reject,
      choice("approve", "check", "A", "main"),
      choice("approveWithStatement", "statement", "S", "quiet with-statement"),
      cover,
      isDismissible(item) && choice("dismiss", "hidden", "D", "quiet dismissal", dismissText),
    ];
  }

  return h(
    "div",
    { ref, class: "desk" },
    navigation(state.cause),
    h(
      "header",
      {},
      h("h1", {}, complete ? t("review.waiting", { n: items.length }) : t("review.moreThan", { n: PAGE })),
      h("p", {}, h("span", {}, item.filename), t("search.withPreset", { name: item.preset })),
    ),
    state.change === "changed" && h("p", { class: "changed", role: "alert" }, t("review.changed")),
    state.change === "covered" && h("p", { class: "covered", role: "alert" }, t("review.covered")),
    originalNotice(item, state.unveiled),
    why(item),
    watermark(item),
    FORM_NOTICES.includes(state.change) &&
      h("p", { ref: scrollToNotice, class: "changed", role: "alert" }, t(`review.${state.change}`)),
    form?.verdict === "approve" && approveForm(settle, closeForm),
    form?.verdict === "reject" &&
      h(RejectForm, { photo: item, configured: state.reasons, shortcuts, settle, stay: closeForm }),
    form?.isSending && h("p", { role: "status" }, t("review.rejection.progress")),
    !form && [
      h(
        "div",
        { key: version, class: "decide" }, // a press that began before a new report must not close it
        choices(),
      ),
      h("p", {}, effectText(item)),
      latest() && button(undoText(), { key: undoText(), kind: "plain", "data-name": "undo", onClick: undoDecision }),
      writtenTexts(item),
      facts(item),
    ],
  );
}

/** What the buttons do to *item*. */
function effectText(item) {
  if (item.restorable_until) return t("review.effects.inTrash");
  if (!isApprovable(item)) return t("review.effects.reported");
  return sentences(t("review.effect"), isDismissible(item) && t("review.effects.rejected"));
}

const navigation = (cause) => [tabs("single", cause), causeFilter("#/review", [null, ...CAUSES], cause)];

export function emptyQueue(cause, undoDecision) {
  const action = latest()
    ? button(undoText(), { onClick: undoDecision }, "undo")
    : linkButton(t("common.allPhotos"), "#/photos");
  return h(
    "div",
    { key: "empty", class: "empty-review" },
    navigation(cause),
    emptyView("check", t("review.nothing"), t(cause ? "review.nothingOfCause" : "review.nothingHelp"), action),
  );
}
