// The hooks that views share. All effects are layout effects, so that no event is missed before the first paint.

import { oneAtATime } from "../service/reads.js";
import { connectionCount, onStream } from "../service/stream.js";
import { useLayoutEffect, useMemo, useRef, useState } from "./preact.js";

/** Return a function that renders the component again, for data that changes outside of Preact. */
export function useRedraw() {
  const [, setCount] = useState(0);
  return () => setCount((count) => count + 1);
}

/** Return a function that renders the component again and then calls back, for example to focus a new element. */
export function useAfterRender() {
  const [pending, setPending] = useState(null);
  useLayoutEffect(() => {
    pending?.callback();
  }, [pending]);
  return (callback) => setPending({ callback });
}

/** Call *start* once the component is in the document. If that returns a function, call it on removal. */
export const useMount = (start) => useLayoutEffect(start, []);

/**
 * Call *load* whenever the *inputs* change. Return its latest result, which is undefined at first.
 * The inputs say what to load, so a result for earlier ones is dropped. To load the same again, use `useReader`.
 * @template Result
 * @param {() => Promise<Result> | Result} load
 * @returns {Result}
 */
export function useLoaded(load, inputs = []) {
  const [result, setResult] = useState(undefined);
  useLayoutEffect(() => {
    let isLatest = true;
    Promise.resolve(load()).then((loaded) => isLatest && setResult(loaded));
    return () => {
      isLatest = false;
    };
  }, inputs);
  return result;
}

/**
 * Call *load* at first, and whenever the *inputs* change, one call at a time. Return its latest result, which is
 * undefined at first, and a function that calls it again.
 * @template Result
 * @param {() => Promise<Result>} load
 * @returns {[Result, () => Promise<void>]}
 */
export function useReader(load, inputs = []) {
  const [result, setResult] = useState(undefined);
  const latestLoad = useRef(null); // null once the component is removed
  latestLoad.current = load;
  const read = useMemo(() => oneAtATime(async () => setResult(await latestLoad.current?.())), []);
  useLayoutEffect(() => {
    read();
  }, inputs);
  useMount(() => () => {
    latestLoad.current = null;
  });
  return [result, read];
}

/** Call *focusOther* when rendering removes the focused element from *scope*, such as a button that has done its job. */
export function useFocusFallback(scope, focusOther) {
  const hadFocus = scope.current?.contains(document.activeElement);
  useLayoutEffect(() => {
    if (hadFocus && document.activeElement === document.body) focusOther();
  });
}

/**
 * Return the `props` of an image of *photo*, which shows the placeholder until it has loaded, and whether it
 * `isBroken`. The next revision of the photo tries again, and so does the next connection to the API.
 */
export function useImage(src, { placeholder = null, revision = 0 }) {
  const [retries, setRetries] = useState(0);
  const attempt = useMemo(() => ({ connection: connectionCount() }), [src, revision, retries]);
  const [isLoaded, setLoaded] = useState(false);
  const [failedAttempt, setFailedAttempt] = useState(null);
  const isBroken = attempt === failedAttempt;
  useLayoutEffect(() => {
    if (!isBroken) return undefined;
    const retry = () => setRetries(retries + 1);
    if (attempt.connection < connectionCount()) retry(); // a request may fail long after its connection was lost
    return onStream("connected", retry);
  }, [isBroken]);
  /** @type {Record<string, unknown>} */
  const props = {
    src,
    decoding: "async",
    draggable: false,
    style: { backgroundImage: placeholder && !isLoaded ? `url("${placeholder}")` : "" },
    onLoad: () => setLoaded(true),
    onError: () => setFailedAttempt(attempt),
  };
  return { props, isBroken };
}
