// Requests to the API. Every address is relative to the page, which a proxy may serve below a prefix.

import { reason } from "../parts/text.js";

const root = new URL(".", location.href);

/** Where this page reaches a path of the API, such as `/photos/…`, or what is at a public address. */
export const address = (path) => {
  const { pathname, search } = new URL(path.replace(/^\/+/, ""), root);
  return new URL(pathname + search, root).href;
};

/** The address for other pages: the public one, if the API knows it. */
export const sharedAddress = (path) => (path.startsWith("/") ? address(path) : path);

/** What the API refused, or could not do; `code` and `detail` are those of its answer, `message` says it to people. */
export class ApiError extends Error {
  constructor(status, problem = {}, retryAfter = null) {
    super();
    this.status = status;
    this.code = problem.code ?? (status ? "internal" : "unreachable");
    this.detail = problem.detail ?? problem.title;
    this.waitMs = Number(retryAfter) * 1000 || 0;
  }

  get message() {
    return reason(this.code, this.detail);
  }
}

const keyNeeded = new EventTarget();

/** Call *listener* whenever the API answers that it does not know who asks. */
export const onKeyNeeded = (listener) => keyNeeded.addEventListener("needed", listener);
export const reportKeyNeeded = () => keyNeeded.dispatchEvent(new Event("needed"));

/** Return the JSON answer to a request; throw ApiError for any other. The photo must still have *revision*. */
export async function ask(path, { method = "GET", body, quiet = false, revision } = {}) {
  const headers = body ? { "Content-Type": "application/json" } : {};
  if (revision) headers["If-Match"] = `"${revision}"`;
  let answer;
  try {
    answer = await fetch(address(path), { method, headers, body: body && JSON.stringify(body) });
  } catch {
    throw new ApiError(0);
  }
  const content = await answer.json().catch(() => ({}));
  if (answer.ok) return content;
  if (answer.status === 401 && !quiet) reportKeyNeeded();
  throw new ApiError(answer.status, content, answer.headers.get("Retry-After"));
}

export const post = (path, body = {}) => ask(path, { method: "POST", body });
