// Why a job waits, and why it has left photos as they were.

import { t } from "./text.js";
import { listed } from "./ui.js";

const SHOWN_PARTIES = 4;

/**
 * "2 photos stay deleted, because they were also deleted by the owner and job 7 (1 photo)."
 * It is empty if no photo stays.
 * @param {Api.JobDocument} job
 */
export function keptText({ action, kept, kept_by: keptBy }) {
  const { ban: banned = 0, ...byParty } = keptBy ?? {}; // a ban is the only reason of its photos
  const sentences = [
    banned > 0 && t("operations.keptByBan", { n: banned }),
    kept > banned && keptByParties(action, kept - banned, byParty),
  ];
  return sentences.filter(Boolean).join(" ");
}

function keptByParties(action, kept, keptBy) {
  const mostFirst = Object.entries(keptBy).sort(([, a], [, b]) => b - a);
  const names = mostFirst.slice(0, SHOWN_PARTIES).map(([party, n]) => {
    const name = partyName(party);
    return n === kept ? name : `${name} (${t("common.photos", { n })})`;
  });
  if (mostFirst.length > SHOWN_PARTIES) names.push(t("words.more", { n: mostFirst.length - SHOWN_PARTIES }));
  return t(`operations.kept.${action}`, { n: kept, parties: listed(names) });
}

/** A *party* is `owner`, `key`, or the id of a job. */
const partyName = (party) => (Number(party) ? t("words.actors.job", { job: party }) : t(`words.actors.${party}`));

/**
 * "waiting for job 7"; "" if the job waits for no other.
 * @param {Partial<Api.JobDocument>} job
 */
export const waitingText = ({ waits_for: id }) => (id ? t("operations.waitsFor", { id }) : "");
