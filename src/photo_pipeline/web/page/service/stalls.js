// A connection can hang without any error. So every request that makes no progress for too long is aborted, and fails
// like one whose connection was lost.

export const MAX_STALL_MS = 30_000;

const events = new EventTarget();

/** Call *listener* whenever a request has stalled. */
export const onStall = (listener) => events.addEventListener("stall", listener);

/** Call *abort* if *limitMs* pass without a call of `advance` or `stop`. */
export function watchProgress(abort, limitMs = MAX_STALL_MS) {
  let timer = 0;
  const stop = () => clearTimeout(timer);
  function giveUp() {
    abort();
    events.dispatchEvent(new Event("stall"));
  }
  function advance() {
    stop();
    timer = setTimeout(giveUp, limitMs);
  }
  advance();
  return { advance, stop };
}

/**
 * Abort a *request* when it stalls. Call this just before `send`.
 *
 * Bytes count as sent once they are in the system's buffers, which a very slow connection takes long to empty. So each
 * earlier stall of the same file, in *stalls*, extends the limit.
 * @param {XMLHttpRequest} request
 */
export function abortOnStall(request, stalls = 0) {
  const { advance, stop } = watchProgress(() => request.abort(), MAX_STALL_MS * (stalls + 1));
  request.upload.addEventListener("progress", advance);
  request.addEventListener("loadend", stop);
}
