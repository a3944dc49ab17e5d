// Another filter is another route, which renders its view anew. The control that has changed it keeps the focus.

/** The search field is in no form. It has its own rule, because its focus opens the suggestions. */
const CONTROLS = "a, button, select, form input";

const nameOf = (control) => control.getAttribute("name") ?? control.ariaLabel ?? control.textContent;

/** Return a function that focuses the new copy of the control in *view* that has the keyboard's focus now. */
export function rememberFocus(view) {
  const focused = view.querySelector(`:is(${CONTROLS}):focus-visible`);
  if (!focused) return () => {};
  const name = nameOf(focused);
  return () => {
    const controls = [...view.querySelectorAll(CONTROLS)];
    controls.find((control) => nameOf(control) === name)?.focus({ preventScroll: true });
  };
}
