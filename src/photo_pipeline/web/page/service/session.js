// The current user and their scopes. Without API keys, everybody has all scopes.

import { apiUrl, fetchJson, reportKeyNeeded } from "./api.js";
import { restart } from "./restart.js";

const RETRY_DELAYS_MS = [200, 1000, 3000];
const USER_CHANNEL = "photo-pipeline user";

/** @type {Api.CallerDocument} */
const NOBODY = { name: null, scopes: [] };
let session = NOBODY;
export const userName = () => session.name;
/** The owner whose token was used to sign in; undefined with an API key. */
export const tokenOwner = () => session.owner;
/** The name under which this browser stores something private: owners who share it stay apart. */
export const ownName = (name) => (session.owner ? `${name} ${session.owner}` : name);
export const hasAccess = () => session.scopes.length > 0;
export const notice = () => session.notice ?? "";
/** @param {Api.Scope} scope */
export const may = (scope) => session.scopes.includes(scope);
/** Whether the key or token has other scopes only. The page then never learns what becomes of an upload. */
export const cannotRead = () => hasAccess() && !may("read");
export const mayEdit = () => may("edit") || may("operate");
/** For how long a photo can be restored after its deletion; 0 if deletions are final. */
export const trashMs = () => (session.trash_s ?? 0) * 1000;
export const hasDescriptionSearch = () => session.search_by_description ?? false;
/** Whether the token fixes a field of its photos. The API ignores edits of such a field. */
export const isFixed = (name) => session.fixed?.includes(name) ?? false;

/** A key for public pages gets other documents than the views need, so its session counts as none. */
const isVisitor = ({ view, scopes }) => Boolean(view) && scopes.includes("read");
const usable = (user) => (isVisitor(user) ? NOBODY : user);

function take(response) {
  session = response;
  // The style sheet hides what the key does not allow.
  document.body.dataset.scopes = response.scopes.join(" ");
}

/** Retry after a broken connection, because the web UI can do nothing without its scopes. */
async function fetchSession() {
  for (const delayMs of RETRY_DELAYS_MS) {
    try {
      return await fetchJson("/session");
    } catch (error) {
      if (error.status) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, delayMs));
  }
  return fetchJson("/session");
}

export async function readSession() {
  take(usable(await fetchSession()));
  if (!hasAccess()) reportKeyNeeded();
}

/** Whether the service has another version of the web UI: then index.html has another script URL. */
export async function isOutdated() {
  const script = document.querySelector("script[type=module]").getAttribute("src");
  const page = await fetch(apiUrl("/"), { headers: { Accept: "text/html" } }).catch(() => null);
  return Boolean(page?.ok) && !(await page.text()).includes(script);
}

/** Exchange an API key or a token for an HttpOnly cookie. Return false for a visitor's key, which gets none. */
export async function signIn(key) {
  // Ask first, because a new session ends the current one.
  if (isVisitor(await fetchJson("/session", { key, quiet: true }))) return false;
  take(await fetchJson("/session", { method: "POST", body: { key }, quiet: true }));
  announce(session);
  return true;
}

export async function signOut() {
  await fetchJson("/session", { method: "DELETE" });
  announce(NOBODY);
  restart();
}

/* All tabs share the cookie. */

const idOf = ({ name, owner = null }) => JSON.stringify([name, owner]);
export const userId = () => idOf(session);

function announce(user) {
  const channel = new BroadcastChannel(USER_CHANNEL);
  channel.postMessage(idOf(user));
  channel.close();
}

/** Restart when another user signs in or out in any tab. */
export function followUser() {
  new BroadcastChannel(USER_CHANNEL).onmessage = ({ data }) => data !== userId() && restart();
}

/** Restart if the cookie has changed in another way, for example because an application has begun a session. */
export async function checkUser() {
  const user = await fetchJson("/session", { quiet: true }).catch(() => session);
  if (idOf(usable(user)) !== userId()) restart();
}
