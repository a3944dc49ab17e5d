// The last hours: a sentence, and a quiet chart of what finished and failed. All viewers see the same.

import { h } from "../../parts/preact.js";
import { t } from "../../parts/text.js";
import { classes, clock, count, day, duration, shortDay } from "../../parts/ui.js";
import { fetchJson } from "../../service/api.js";
import { now } from "../../service/clock.js";

const LABELLED = 6; // every sixth hour

/** The hours, or null if the API cannot count them, such as while MongoDB builds their index. */
export async function readHours() {
  const hours = await fetchJson("/hours").catch(() => null);
  return hours?.latest ? hours : null;
}

/** A time as part of a sentence: "at 01:44", "yesterday at 01:44", "on 20 Dec". */
export function moment(at) {
  const { days } = day(at, now());
  if (days > 1) return t("operations.onDay", { day: shortDay(at) });
  return t(days ? "operations.yesterdayAt" : "operations.atTime", { time: clock(at) });
}

/** A section that shows the last hours. Failures are shown as an alarm only while their *causes* need an operator. */
export function hoursSection(hours, causes) {
  const isBusy = hours.items.some(({ done, failed }) => done + failed);
  return h(
    "section",
    { class: classes("hours", causes.length > 0 && "open-failures"), "aria-label": t("operations.hours") },
    h("p", {}, sentence(hours.latest, causes)),
    isBusy && chart(hours.items),
  );
}

function sentence({ done, failed, typical_s: typical }, causes) {
  const first = causes.map((cause) => cause.first_died_at).sort()[0];
  const values = {
    n: done + failed,
    typical: typical === null ? "" : t("operations.typical", { time: duration(typical * 1000) }),
    failure: first ? t("operations.firstFailure", { when: moment(first) }) : "",
  };
  return t(values.n ? "operations.lastHour" : "operations.noneInLastHour", values);
}

function chart(items) {
  const max = Math.max(...items.map(({ done, failed }) => done + failed));
  const highest = items.findIndex(({ done, failed }) => done + failed === max);
  const share = (n) => ({ height: `${(100 * n) / max}%` });
  return h(
    "ol",
    {},
    items.map((hour, n) => {
      const ago = items.length - 1 - n;
      const label = ago ? clock(hour.at) : t("operations.now");
      return h(
        "li",
        { title: describe(hour) },
        h("span", { class: "unseen" }, describe(hour)),
        h(
          "span",
          { class: "tower", "aria-hidden": "true", "data-most": n === highest ? count(max) : null },
          hour.failed > 0 && h("i", { class: "failed", style: share(hour.failed) }),
          hour.done > 0 && h("i", { style: share(hour.done) }),
        ),
        h("small", { "aria-hidden": "true" }, ago % LABELLED ? "" : label),
      );
    }),
  );
}

function describe({ at, done, failed, typical_s: typical }) {
  const text = t("operations.hour", { time: clock(at), n: done + failed });
  const took = typical === null ? "" : t("operations.typical", { time: duration(typical * 1000) });
  return `${text}${failed ? t("operations.hourFailed", { failed }) : ""}${took}`;
}
