// The browser talks to the service with the user's token. The API key never leaves the server.
export const { service } = document.querySelector("#gallery").dataset;

const RENEW_AFTER_MS = 30 * 60_000; // half of a token's lifetime
const RETRY_DELAYS_MS = [1000, 3000, 10_000];
const RETRY_STATUSES = [0, 408, 502, 503, 504]; // 0: the connection was lost

const byPreset = {}; // each token uploads with one preset, and reads all of the user's photos

async function authorization(preset = "gallery") {
  if (Date.now() >= (byPreset[preset]?.renewAt ?? 0)) {
    const response = await fetch("/token", { method: "POST", body: new URLSearchParams({ preset }) });
    if (!response.ok) throw new Error("Please sign in again.");
    byPreset[preset] = { ...(await response.json()), renewAt: Date.now() + RENEW_AFTER_MS };
  }
  return `Bearer ${byPreset[preset].token}`;
}

export async function call(path, method = "GET", json = undefined, moreHeaders = {}) {
  const headers = { Authorization: await authorization(), ...moreHeaders };
  if (json) headers["Content-Type"] = "application/json";
  const response = await fetch(service + path, { method, headers, body: JSON.stringify(json) });
  if (!response.ok) throw new Error((await response.json()).detail);
  return response.json();
}

/** Returns the processed photo. All attempts have the same Idempotency-Key, so they create one photo. */
export async function upload(file, preset, onProgress) {
  const key = crypto.randomUUID();
  let xhr = await send(file, preset, key, onProgress);
  for (const delay of RETRY_DELAYS_MS) {
    if (!RETRY_STATUSES.includes(xhr.status)) break;
    await new Promise((resolve) => setTimeout(resolve, delay));
    xhr = await send(file, preset, key, onProgress);
  }
  if (xhr.status !== 202) throw new Error(xhr.response?.detail ?? "The upload failed. Please try again.");
  const photo = await call(`/status/${xhr.response.id}?wait=45`);
  if (photo.status !== "done") throw new Error(photo.error?.message ?? "Not ready yet. Reload the page later.");
  return photo;
}

// Unlike fetch, XMLHttpRequest reports the progress of an upload.
async function send(file, preset, key, onProgress) {
  const body = new FormData();
  body.append("file", file);
  const xhr = Object.assign(new XMLHttpRequest(), { responseType: "json" });
  xhr.open("POST", `${service}/upload/`);
  xhr.setRequestHeader("Authorization", await authorization(preset));
  xhr.setRequestHeader("Idempotency-Key", key);
  xhr.upload.onprogress = ({ loaded, total }) => onProgress?.(loaded / total);
  return new Promise((resolve) => {
    xhr.onloadend = () => resolve(xhr);
    xhr.send(body);
  });
}
