// Jobs: bulk actions that continue after the page is closed.

import { fetchJson, post } from "./api.js";
import { asTerms } from "./chosen.js";

const MIN_POLL_MS = 500;
const MAX_POLL_MS = 5000;

/** Start to `delete`, `reprocess` or `archive` chosen photos; return the job. */
export const beginJob = (action, chosen, options) => post("/jobs", { action, photos: asTerms(chosen), ...options });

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
