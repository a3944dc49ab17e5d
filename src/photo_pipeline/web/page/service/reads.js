// The rule for overlapping reads: a screen has one read at a time, and shows its result.
// If a later read replaced an earlier one, a slow connection would show nothing for as long as changes arrive.

/**
 * Return a function that calls *read*, but never while it runs. All calls during a read share one further read, so
 * each call resolves after a read that began later than that call.
 * @template Result
 * @param {() => Promise<Result>} read
 * @returns {() => Promise<Result>}
 */
export function oneAtATime(read) {
  let running = null;
  let next = null;

  function begin() {
    next = null;
    running = read().finally(() => {
      running = null;
    });
    return running;
  }

  return () => {
    if (running) next ??= running.then(begin, begin);
    return next ?? begin();
  };
}

/** Return a function that calls *read* after *delayMs*. Further calls in that time neither repeat nor postpone it. */
export function batched(read, delayMs) {
  let isDue = false;
  return () => {
    if (isDue) return;
    isDue = true;
    setTimeout(() => {
      isDue = false;
      read();
    }, delayMs);
  };
}
