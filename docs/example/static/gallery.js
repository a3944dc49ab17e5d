// The browser talks to the service with the user's token. The API key never leaves the server.
const gallery = document.querySelector("#gallery");
const more = document.querySelector("#more");
const message = document.querySelector("#message");
const { service, token } = gallery.dataset;

async function call(path, options) {
  const response = await fetch(service + path, { ...options, headers: { Authorization: `Bearer ${token}` } });
  if (!response.ok) throw new Error((await response.json()).detail);
  return response.json();
}

async function upload(file) {
  const body = new FormData();
  body.append("file", file);
  const { id } = await call("/upload/", { method: "POST", body });
  await call(`/status/${id}?wait=45`);
}

async function show(query = "") {
  const { items, next_cursor } = await call(`/photos?status=done${query}`);
  const images = items.map((photo) => image(photo.srcset_auto, photo.alt_text ?? photo.filename));
  gallery.replaceChildren(...(query ? gallery.children : []), ...images);
  more.hidden = !next_cursor;
  more.onclick = () => show(`&cursor=${next_cursor}`).catch(report);
}

function image(srcset, alt) {
  return Object.assign(new Image(), { loading: "lazy", sizes: "(max-width: 620px) 100vw, 350px", srcset, alt });
}

function report(error) {
  message.textContent = error.message;
}

document.querySelector("#files").onchange = async ({ target }) => {
  const problems = [];
  for (const file of [...target.files]) {
    message.textContent = `Uploading ${file.name}…`;
    await upload(file).catch((error) => problems.push(`${file.name}: ${error.message}`));
  }
  message.textContent = problems.join("\n");
  target.value = "";
  show().catch(report);
};

show().catch(report);
