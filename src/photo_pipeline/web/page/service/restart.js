// A tab has the data of one user. When the cookie is somebody else's, the tab restarts, and sends nothing until then.

let hasBegun = false;

/** Whether the tab is about to reload. Its requests would then be those of the next user. */
export const isRestarting = () => hasBegun;

/** Drop all that is loaded, and all unsent work. */
export function restart() {
  hasBegun = true;
  document.body.style.display = "none"; // the new page may take long
  location.reload();
}

/** Call *listener* before the user leaves the page, but not before a restart. Return a function that unsubscribes. */
export function onLeaving(listener) {
  const handle = (event) => hasBegun || listener(event);
  addEventListener("beforeunload", handle);
  return () => removeEventListener("beforeunload", handle);
}
