// Requests to the API. Every URL is relative to the page, which a proxy may serve below a prefix.

import { reason } from "../parts/text.js";

/** The URL at which this browser reaches an API path, such as `/photos/…`, or a public URL. */
export const apiUrl = (path) => {
  const root = new URL(".", location.href);
  const { pathname, search } = new URL(path.replace(/^\/+/, ""), root);
  return new URL(pathname + search, root).href;
};

/**
 * The URL to share: the public one, if the API knows it. Nobody updates a pasted URL, so it has no version, with which
 * browsers would keep a replaced picture for a year. A signed URL expires, and stays as it is.
 */
export const publicUrl = (path) => (path.startsWith("/") ? apiUrl(path) : path).replace(/\?v=[^&]*$/, "");

/** A failed request. `code` and `detail` come from the response; `message` is translated. */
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

/** Call *listener* whenever the API responds with 401. */
export const onKeyNeeded = (listener) => keyNeeded.addEventListener("needed", listener);
export const reportKeyNeeded = () => keyNeeded.dispatchEvent(new Event("needed"));

/**
 * Return the JSON of a successful response, else throw ApiError.
 * @param {string} path
 * @param {{method?: string, body?: object, quiet?: boolean, revision?: number, type?: string}} options
 *   With `quiet`, a 401 does not open the sign-in view. `revision` is sent as If-Match, `type` as Content-Type.
 */
export async function fetchJson(
  path,
  { method = "GET", body, quiet = false, revision, type = "application/json" } = {},
) {
  /** @type {Record<string, string>} */
  const headers = body ? { "Content-Type": type } : {};
  if (revision) headers["If-Match"] = `"${revision}"`;
  let response;
  try {
    response = await fetch(apiUrl(path), { method, headers, body: body && JSON.stringify(body) });
  } catch {
    throw new ApiError(0);
  }
  const content = await response.json().catch(() => ({}));
  if (response.ok) return content;
  if (response.status === 401 && !quiet) reportKeyNeeded();
  throw new ApiError(response.status, content, response.headers.get("Retry-After"));
}

export const post = (path, body = {}) => fetchJson(path, { method: "POST", body });
