// Jobs: bulk actions that continue after the page is closed.

import { fetchJson, post } from "./api.js";
import { asTerms, readFoundIds } from "./chosen.js";

const MIN_POLL_MS = 500;
const MAX_POLL_MS = 5000;
export const MAX_IDS = 10_000; // in a job

/** Start a job with an *action* such as `delete` or `restore` for chosen photos; return the job. */
export async function beginJob(action, chosen, options) {
  // A deletion by terms ignores detail tags and the text in pictures, so it needs the ids of what the gallery shows.
  const needsIds = action === "delete" && (chosen.q || chosen.label);
  const ids = needsIds && (await readFoundIds(chosen, MAX_IDS + 1));
  const photos = ids && ids.length <= MAX_IDS ? { ids } : asTerms(chosen);
  const body = { action, photos, ...options };
  // Other actions need a confirmation only without terms, but "all photos" always has the time of the choice as a term.
  const needsConfirmation = action === "unhide" || action === "restore" || Boolean(body.to);
  if (!needsConfirmation) return post("/jobs", body);
  // The service takes the start of a paused job as the confirmation.
  const job = await post("/jobs", { ...body, state: "paused" });
  return isOver(job) ? job : post(`/jobs/${job.id}`, { state: "running" });
}

export const stopJob = (id) => post(`/jobs/${id}`, { state: "stopped" });

export const isOver = (job) => job.state === "stopped" || job.state === "done";

/** Poll a job and pass it to *show*; return it when it has ended. */
export async function followJob(id, show = (_job) => {}) {
  for (let pause = MIN_POLL_MS; ; pause = Math.min(MAX_POLL_MS, pause * 1.3)) {
    const job = await fetchJson(`/jobs/${id}`, { quiet: true }).catch((error) => {
      if (error.status >= 400 && error.status < 500) throw error;
    });
    if (job) show(job);
    if (job && isOver(job)) return job;
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}
