// The usage and quota of the owner whose photos the gallery shows.

import { useReader } from "../../parts/hooks.js";
import { Owner } from "../../parts/owner.js";
import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { size } from "../../parts/ui.js";
import { counts } from "../../service/counts.js";
import { mayReadOwners, readOwner } from "../../service/owners.js";

export function usageSection(filters) {
  const owners = filters.filter(({ kind }) => kind === "owner");
  return owners.length === 1 && mayReadOwners() && h(Usage, { id: owners[0].value });
}

function Usage({ id }) {
  const [owner] = useReader(() => readOwner(id), [JSON.stringify(counts().photos)]);
  return h(
    "section",
    { class: "usage", "aria-label": t("gallery.usage.name") },
    h("h2", {}, h(Owner, { id })),
    owner && [
      meter(owner.photos, owner.max_photos, (n) => t("common.photos", { n }), owner.photos),
      meter(owner.bytes, owner.max_bytes, size),
    ],
  );
}

/** "12 of 1,000 photos" above a bar; without a *quota*, only what is *used*. */
function meter(used, quota, format, share = format(used)) {
  if (quota === null) return h("p", {}, t("gallery.usage.unlimited", { used: format(used) }));
  const isFull = used >= quota;
  const text = t(isFull ? "gallery.usage.full" : "gallery.usage.limited", { used: share, quota: format(quota) });
  return h(
    "p",
    { class: isFull ? "alarm" : null },
    text,
    h("progress", { max: 1, value: isFull ? 1 : used / quota, "aria-hidden": "true" }),
  );
}
