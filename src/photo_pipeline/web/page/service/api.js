// Requests to the API. Every URL is relative to the page, which a proxy may serve below a prefix.

import { reason } from "../parts/text.js";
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
 * @param {{method?: string, body?: object, quiet?: boolean, revision?: number, type?: string, waitMs?: number}} options
 *   With `quiet`, a 401 does not open the sign-in view. `revision` is sent as If-Match, `type` as Content-Type.
 *   `waitMs` replaces the limit for a stall, if the API itself may take longer.
 */
export async function fetchJson(
  path,
  { method = "GET", body, quiet = false, revision, type = "application/json", waitMs } = {},
) {
  /** @type {Record<string, string>} */
  const headers = body ? { "Content-Type": type } : {};
  if (revision) headers["If-Match"] = `"${revision}"`;
  const request = { method, headers, body: body && JSON.stringify(body) };
  const { response, text } = await fetchText(apiUrl(path), request, waitMs);
  const content = parseJson(text) ?? {};
  if (response.ok) return content;
  if (response.status === 401 && !quiet) reportKeyNeeded();
  throw new ApiError(response.status, content, response.headers.get("Retry-After"));
}

export const post = (path, body = {}) => fetchJson(path, { method: "POST", body });
