// The trash view: deleted photos that can still be restored.

import { useFocusFallback, useMount, useReader } from "../../parts/hooks.js";
import { h, useRef, useState } from "../../parts/preact.js";
import { problemNode } from "../../parts/problem.js";
import { t } from "../../parts/text.js";
import { useTitle } from "../../parts/title.js";
import { button, loadingView } from "../../parts/ui.js";
import { listen } from "../../service/photos.js";
import { batched } from "../../service/reads.js";
import { trashMs } from "../../service/session.js";
import { onStream, onStreamBegun } from "../../service/stream.js";
import { readTrash, TRASH_PAGE } from "../../service/trash.js";
import { filterForm, nothingFoundText, readTerms } from "./filters.js";
import { TrashList } from "./list.js";

const REFRESH_DELAY_MS = 1000; // batches the changes of a job
const TRASH_EVENTS = ["photo.deleted", "photo.restored"];

/** @param {Route} route */
export function TrashView({ query }) {
  const terms = readTerms(query);
  const [limit, setLimit] = useState(TRASH_PAGE);
  const [result, read] = useReader(() => readOrFail(terms, limit), [limit]);
  const { found, error } = result ?? {};
  const [checked, setChecked] = useState(new Set()); // keys of tiles; they outlive a failed read
  const root = useRef(null);
  const listed = useRef(null);
  listed.current = found?.items;

  useTitle(t("frame.trash"));
  useMount(() => onTrashChanges((id) => listed.current?.some((photo) => photo.id === id), read));
  useFocusFallback(root, () => root.current.querySelector("h1").focus({ preventScroll: true }));

  function content() {
    if (error) return problemNode("photos", error, read);
    if (!found) return loadingView();
    if (!found.items.length) return h("p", { class: "none", role: "status" }, nothingFoundText(terms));
    return [
      h(TrashList, { found, terms, read, checked, setChecked }),
      found.hasMore && button(t("trash.more"), { onClick: () => setLimit(limit + TRASH_PAGE) }),
    ];
  }

  return h(
    "article",
    { ref: root, class: "trash" },
    h("h1", { tabindex: -1 }, t("frame.trash")),
    h("p", { class: "soft" }, t(trashMs() ? "trash.help" : "trash.off")),
    filterForm(terms),
    h("div", {}, content()),
  );
}

async function readOrFail(terms, limit) {
  try {
    return { found: await readTrash(terms, limit) };
  } catch (error) {
    return { error };
  }
}

/**
 * Call *read* soon after photos were deleted or restored, or one that *isListed* has changed. Return a function that
 * unsubscribes.
 */
function onTrashChanges(isListed, read) {
  const readSoon = batched(read, REFRESH_DELAY_MS);
  // Only loaded photos are reported as changed, and photos in the trash are never loaded.
  const subscriptions = [
    listen((changed) => [...changed].some(({ status }) => status === "deleted") && readSoon()),
    onStream("unknown", ({ type, photo_id: id }) => (TRASH_EVENTS.includes(type) || isListed(id)) && readSoon()),
    onStreamBegun(read),
  ];
  return () => {
    for (const unsubscribe of subscriptions) unsubscribe();
  };
}
