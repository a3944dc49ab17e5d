// The blocklist, newest first, with a button that removes an entry.

import { openConfirmation } from "../../parts/confirmation.js";
import { useFocusFallback, useMount, useReader } from "../../parts/hooks.js";
import { h, useRef, useState } from "../../parts/preact.js";
import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { button, dayAndTime, go, loadingView, toast } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { onCounts } from "../../service/counts.js";
import { readItems } from "../../service/pages.js";
import { decisionsUrl, moderatorName } from "./facts.js";
import { tabs } from "./tabs.js";
import { ANONYMOUS, allSent } from "./verdicts.js";

const PAGE = 50;

const blocklistUrl = (label) => `#/review/blocklist${label ? `?${new URLSearchParams({ label })}` : ""}`;

/** @param {Route} route */
export function BlocklistView({ query }) {
  const label = query.get("label");
  const [limit, setLimit] = useState(PAGE);
  const [result, read] = useReader(() => readEntries(label, limit), [limit]);
  const root = useRef(null);
  useTitle(t("review.ways.blocklist"));
  useMount(() => onCounts(read)); // the stream has no events of the blocklist
  useFocusFallback(root, () => root.current.querySelector("h1").focus({ preventScroll: true }));

  function content() {
    if (!result) return loadingView();
    const { found, error } = result;
    if (error) return problemNode("blocklist", error, read);
    if (!found.items.length) return h("p", { role: "status" }, t(`review.blocklist.${label ? "noMatch" : "nothing"}`));
    const rows = found.items.map((entry) => row(entry, read));
    const more = button(t("trash.more"), { onClick: () => setLimit(limit + PAGE) });
    return [h("ul", { class: "log" }, rows), found.hasMore && h("p", { class: "row" }, more)];
  }

  return h(
    "div",
    { ref: root, class: "decisions blocklist" },
    tabs("blocklist"),
    h("h1", { tabindex: -1 }, t("review.ways.blocklist")),
    h("p", { class: "soft" }, t("review.blocklist.help")),
    searchForm(label),
    h("div", {}, content()),
  );
}

async function readEntries(label, limit) {
  try {
    await allSent(); // a rejection may still add an entry
    return { found: await readItems("/known", label ? { label } : {}, limit) };
  } catch (error) {
    return { error };
  }
}

function searchForm(label) {
  function onSubmit(event) {
    event.preventDefault();
    go(blocklistUrl(event.currentTarget.elements.label.value.trim()));
  }
  const field = h("input", { type: "text", name: "label", defaultValue: label, autocomplete: "off" });
  return h(
    "form",
    { role: "search", onSubmit },
    h("label", {}, t("review.blocklist.label"), field),
    button(t("review.log.search"), { type: "submit" }, "search"),
  );
}

/** @param {Api.KnownDocument} entry */
function row(entry, read) {
  const { id, label, kind, hash, photo_id: photoId, by, at } = entry;
  const onClick = () => confirmRemoval(entry, read);
  const remove = t("review.blocklist.remove");
  return h(
    "li",
    { key: id },
    h(
      "div",
      {},
      h("b", {}, label),
      h("p", {}, t("review.blocklist.added", { name: moderatorName(by ?? ANONYMOUS), time: dayAndTime(at) })),
      h("p", { class: "soft" }, t(`review.blocklist.kinds.${kind}`), " ", h("code", {}, hash)),
      photoId && h("a", { href: decisionsUrl({ id: photoId }) }, t("review.blocklist.decision")),
    ),
    h("p", { class: "row" }, button(remove, { "aria-label": `${remove}: ${label}, ${hash}`, onClick })),
  );
}

function confirmRemoval({ id, label }, read) {
  const question = {
    name: "unblock",
    title: t("review.blocklist.question", { label }),
    help: t("review.blocklist.questionHelp"),
    label: t("review.blocklist.remove"),
    kind: "risky",
    icon: "trash",
  };
  openConfirmation(question, async () => {
    try {
      await fetchJson(`/known/${encodeURIComponent(id)}`, { method: "DELETE" });
      toast(t("review.blocklist.removed"));
    } catch (error) {
      toast(t("operations.didNotWork", { reason: error.message }));
    }
    read();
  });
}
