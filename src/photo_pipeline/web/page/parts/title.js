// The window title: the current view, and the number of failures.

let shown = "";
let alarms = 0;

const write = () => {
  document.title = `${alarms ? `(${alarms}) ` : ""}${shown} · Photo Pipeline`;
};

export function setTitle(text) {
  shown = text;
  write();
}

/** Show the number of failures in the title, which is visible in a background tab too. */
export function setAlarms(n) {
  alarms = n;
  write();
}
