// The clock of the service, by which photos are dated.

let ahead = 0; // of this computer's clock, in milliseconds

export const now = () => Date.now() + ahead;

/** Synchronise with a timestamp of the service. */
export function setClock(at) {
  ahead = Date.parse(at) - Date.now();
}
