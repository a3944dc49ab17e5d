// One WebSocket reports all of the user's photos. Browsers allow only six EventSources for a host.
import { service, token } from "./service.js";

const RECONNECT_MS = 3000;

const outcomes = {}; // by id; a frame can arrive before the response to its upload
const outcome = (id) => (outcomes[id] ??= Promise.withResolvers());

/** Returns the photo when it is processed, or throws the reason for its failure. */
export async function processed(id) {
  const photo = await outcome(id).promise;
  if (photo.status !== "done") throw new Error(photo.error?.message ?? "It was deleted.");
  return photo;
}

async function listen(since = "") {
  const stream = new WebSocket(`${service}/ws?photos=true&token=${await token()}${since}`);
  stream.onmessage = ({ data }) => {
    const { at, photo, photos = photo ? [photo] : [] } = JSON.parse(data);
    since = `&since=${at}`;
    for (const each of photos) if (each.finished_at) outcome(each.id).resolve(each);
  };
  stream.onclose = () => setTimeout(listen, RECONNECT_MS, since);
}

listen();
