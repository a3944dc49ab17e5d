// Send a large file with tus, so that a retry, a reload or another tab continues where it stopped.

import { remember, remembered } from "../parts/storage.js";
import { ApiError, apiUrl } from "../service/api.js";
import { now } from "../service/clock.js";
import { idPrefix } from "../service/ids.js";
import { watchProgress } from "../service/stalls.js";

const CHUNK_BYTES = 4e6; // a proxy that buffers requests loses a whole chunk with each cut
const REMEMBERED_MS = 48 * 3600e3; // the service keeps an upload for a day, and for another after its end
const STORED = "resumableUploads";
const GONE = [404, 410];

let library;
function loadLibrary() {
  library ??= new Promise((resolve, reject) => {
    const script = document.createElement("script");
    script.src = new URL("tus.js", document.querySelector("script").src).href;
    function fail() {
      stop();
      library = undefined;
      script.remove();
      reject(new ApiError(0));
    }
    const { stop } = watchProgress(fail);
    script.onerror = fail;
    script.onload = () => {
      stop();
      resolve(globalThis.tus);
    };
    document.head.append(script);
  });
  return library;
}

const ids = new Map(); // key of a file: id of its upload, also for browsers that refuse storage
const storedIds = () => remembered(STORED, {});
const idOf = (key) => storedIds()[key] ?? ids.get(key);

/** End the upload of a file that will not be sent, or it would count against the quota for a day. */
export function terminate(key) {
  const options = { method: "DELETE", headers: { "Tus-Resumable": "1.0.0" } };
  if (idOf(key)) fetch(apiUrl(`/tus/${idOf(key)}`), options).catch(() => {});
}

function rememberId(key, id) {
  const oldest = idPrefix(now() - REMEMBERED_MS);
  const recent = Object.entries(storedIds()).filter(([, other]) => other > oldest);
  ids.set(key, id);
  remember(STORED, { ...Object.fromEntries(recent), [key]: id });
}

/**
 * Send what the service lacks of *file*; resolve with the last request, which may have failed. The queue retries.
 *
 * *onRequest* is called with each request before it is sent, *onResume* with the bytes that the service has, and
 * *onProgress* with those that were sent.
 * @returns {Promise<XMLHttpRequest>}
 */
export async function sendResumably(file, key, fields, { onRequest, onResume, onProgress }) {
  const { Upload } = await loadLibrary();
  const id = idOf(key);
  return new Promise((resolve) => {
    const upload = new Upload(file, {
      endpoint: apiUrl("/tus/"),
      uploadUrl: id && apiUrl(`/tus/${id}`),
      metadata: { ...fields, filename: file.name },
      chunkSize: CHUNK_BYTES,
      retryDelays: null,
      storeFingerprintForResuming: false,
      onUploadUrlAvailable() {
        const id = upload.url.split("/").pop();
        upload.url = apiUrl(`/tus/${id}`); // the public URL may be of another origin
        rememberId(key, id);
      },
      onBeforeRequest(wrapper) {
        const request = wrapper.getUnderlyingObject();
        request.addEventListener("abort", () => resolve(request)); // the library would wait forever
        onRequest(request);
      },
      onAfterResponse(request, response) {
        if (request.getMethod() !== "HEAD" || GONE.includes(response.getStatus())) return;
        // After any error, the library would begin a new upload, which could make a second photo.
        if (response.getStatus() !== 200) throw new Error("no offset");
        onResume(Number(response.getHeader("Upload-Offset")));
      },
      onProgress,
      onSuccess: ({ lastResponse }) => resolve(lastResponse.getUnderlyingObject()),
      onError: (error) => resolve(error.originalRequest?.getUnderlyingObject() ?? new XMLHttpRequest()),
    });
    upload.start();
  });
}
