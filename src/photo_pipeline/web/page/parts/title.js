// The window title: the current view, and the number of failures.

import { useLayoutEffect } from "./preact.js";

let shown = "";
let alarms = 0;

const write = () => {
  document.title = `${alarms ? `(${alarms}) ` : ""}${shown} · Photo Pipeline`;
};

/** Show *text* as the title of the current view. */
export function useTitle(text) {
  useLayoutEffect(() => {
    shown = text;
    write();
  }, [text]);
}

/** Show the number of failures in the title, which is visible in a background tab too. */
export function setAlarms(n) {
  alarms = n;
  write();
}
