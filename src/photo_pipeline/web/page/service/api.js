// Requests to the API. Every URL is relative to the page, which a proxy may serve below a prefix.

import { reason } from "../parts/messages.js";
import { isRestarting } from "./restart.js";
import { watchProgress } from "./stalls.js";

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

  /** Whether the API has refused the request. After any other failure, the request may have taken effect. */
  get isRefusal() {
    return this.status >= 400 && this.status < 500;
  }

  /** Whether the same request may succeed once the service is back, or the user has signed in again. */
  get isTemporary() {
    return !this.isRefusal || this.status === 401;
  }
}

const keyNeeded = new EventTarget();

/** Call *listener* whenever the API responds with 401. */
export const onKeyNeeded = (listener) => keyNeeded.addEventListener("needed", listener);
export const reportKeyNeeded = () => keyNeeded.dispatchEvent(new Event("needed"));

/** Return the `response` and its `text`. Throws ApiError if the connection breaks or stalls before the last byte. */
async function fetchText(url, options, waitMs) {
  const controller = new AbortController();
  const { advance, stop } = watchProgress(() => controller.abort(), waitMs);
  const watched = new TransformStream({
    transform(chunk, stream) {
      advance();
      stream.enqueue(chunk);
    },
  });
  try {
    const response = await fetch(url, { ...options, signal: controller.signal });
    const text = await new Response(response.body?.pipeThrough(watched)).text();
    return { response, text };
  } catch {
    throw new ApiError(0);
  } finally {
    stop();
  }
}

/** Return undefined for a *text* that is no JSON, such as a proxy's error page. */
export function parseJson(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/**
 * Return the JSON of a successful response, else throw ApiError.
 * @param {string} path
 * @param {object} options
 * @param {string} [options.method]
 * @param {object} [options.body]
 * @param {string} [options.type] The Content-Type of the body.
 * @param {number} [options.revision] It is sent as If-Match.
 * @param {string} [options.key] A key or token that takes precedence over the session.
 * @param {boolean} [options.quiet] Whether a 401 leaves the sign-in form closed.
 * @param {number} [options.waitMs] It replaces the limit for a stall, if the API itself may take longer.
 */
export async function fetchJson(
  path,
  { method = "GET", body, type = "application/json", revision, key, quiet = false, waitMs } = {},
) {
  if (isRestarting()) throw new ApiError(401, { code: "not_authenticated" });
  /** @type {Record<string, string>} */
  const headers = body ? { "Content-Type": type } : {};
  if (revision) headers["If-Match"] = `"${revision}"`;
  if (key) headers["X-API-Key"] = encodeURI(key); // a header cannot have every character that a user types
  const request = { method, headers, body: body && JSON.stringify(body) };
  const { response, text } = await fetchText(apiUrl(path), request, waitMs);
  const content = parseJson(text) ?? {};
  if (response.ok) return content;
  if (response.status === 401 && !quiet) reportKeyNeeded();
  throw new ApiError(response.status, content, response.headers.get("Retry-After"));
}

export const post = (path, body = {}) => fetchJson(path, { method: "POST", body });
