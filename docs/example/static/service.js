// The browser talks to the service with the user's token. The API key never leaves the server.
export const { service } = document.querySelector("#gallery").dataset;

const RENEW_AFTER_MS = 30 * 60_000; // half of a token's lifetime
const RETRY_DELAYS_MS = [1000, 3000, 10_000];
const RETRY_STATUSES = [0, 408, 502, 503, 504]; // 0: the connection was lost

const byPreset = {}; // each token uploads with one preset, and reads all of the user's photos

export async function token(preset = "gallery") {
  if (Date.now() >= (byPreset[preset]?.renewAt ?? 0)) {
    const response = await fetch("/token", { method: "POST", body: new URLSearchParams({ preset }) });
    if (!response.ok) throw new Error("Please sign in again.");
    byPreset[preset] = { ...(await response.json()), renewAt: Date.now() + RENEW_AFTER_MS };
  }
  return byPreset[preset].token;
}

export async function call(path, method = "GET", json = undefined, moreHeaders = {}) {
  const headers = { Authorization: `Bearer ${await token()}`, ...moreHeaders };
  if (json) headers["Content-Type"] = "application/json";
  const response = await fetch(service + path, { method, headers, body: JSON.stringify(json) });
  if (!response.ok) throw new Error((await response.json()).detail);
  return response.json();
}

/** Returns the new photo's id. All attempts have the same Idempotency-Key, so they create one photo. */
export async function upload(file, preset, fields = {}, onProgress = undefined) {
  const body = new FormData();
  for (const [name, value] of Object.entries({ ...fields, file })) body.append(name, value);
  const key = crypto.randomUUID();
  let xhr = await send(body, preset, key, onProgress);
  for (const delay of RETRY_DELAYS_MS) {
    if (!RETRY_STATUSES.includes(xhr.status)) break;
    await new Promise((resolve) => setTimeout(resolve, delay));
    xhr = await send(body, preset, key, onProgress);
  }
  if (xhr.status !== 202) throw new Error(xhr.response?.detail ?? "The upload failed. Please try again.");
  return xhr.response.id;
}

// Unlike fetch, XMLHttpRequest reports the progress of an upload.
async function send(body, preset, key, onProgress) {
  const xhr = Object.assign(new XMLHttpRequest(), { responseType: "json" });
  xhr.open("POST", `${service}/upload/`);
  xhr.setRequestHeader("Authorization", `Bearer ${await token(preset)}`);
  xhr.setRequestHeader("Idempotency-Key", key);
  xhr.upload.onprogress = ({ loaded, total }) => onProgress?.(loaded / total);
  return new Promise((resolve) => {
    xhr.onloadend = () => resolve(xhr);
    xhr.send(body);
  });
}
