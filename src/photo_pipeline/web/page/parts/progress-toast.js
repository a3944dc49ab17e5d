// A toast with a progress bar, which stays in every view until its work has ended.

import { followJob, stopJob } from "../service/jobs.js";
import { waitingText } from "./job-notes.js";
import { h, render } from "./preact.js";
import { t } from "./text.js";
import { button } from "./ui.js";

export class ProgressToast {
  #container = document.createElement("p");
  #label;
  #max;
  #stop;

  /**
   * @param {string} label
   * @param {number} max
   * @param {() => void} [stop] With this callback, the toast has a button that stops the work.
   */
  constructor(label, max, stop) {
    this.#label = label;
    this.#max = max;
    this.#stop = stop;
    this.#container.className = "toast work";
    document.getElementById("toast").before(this.#container);
  }

  /** Show the progress. Without a *value*, it is unknown. */
  show(value, text = this.#label) {
    const content = [
      h("progress", { max: this.#max, value, "aria-label": this.#label }),
      h("span", {}, text),
      this.#stop && button(t("operations.stop"), { kind: "plain", onClick: this.#stop }),
    ];
    render(content, this.#container);
  }

  remove() {
    this.#container.remove();
  }
}

/** Show the progress of a job, with a button that stops it. Return the job when it has ended. */
export async function followWithProgress({ id, total }, label) {
  const progress = new ProgressToast(label, total, () => stopJob(id).catch(() => {}));
  function show(job) {
    const done = total - job.left;
    const facts = [
      job.state === "paused" && t("operations.states.paused"),
      t("operations.progress", { done, n: total }),
      waitingText(job),
    ];
    progress.show(done, facts.filter(Boolean).join(" · "));
  }
  show({ left: total });
  try {
    return await followJob(id, show);
  } finally {
    progress.remove();
  }
}
