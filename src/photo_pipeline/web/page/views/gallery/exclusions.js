// The note that a dash in a search excludes a word, which a user who types "cover -edit.jpg" may not intend.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { button, listed } from "../../parts/ui.js";
import { literally, splitQuery } from "../../service/words.js";
import { show } from "./filters.js";

export function exclusionNote(filters) {
  const excluded = filters.filter(({ kind }) => kind === "q").flatMap(({ value }) => splitQuery(value).excluded);
  if (!excluded.length) return null;
  const what = listed(excluded.map((text) => t("search.quoted", { text })));
  const asWords = (filter) => (filter.kind === "q" ? { kind: "q", value: literally(filter.value) } : filter);
  return h(
    "p",
    { class: "row soft exclusions" },
    t("search.excludes", { what }),
    button(t("search.includeWords"), { kind: "plain", onClick: () => show(filters.map(asWords)) }),
  );
}
