import { processed } from "./progress.js";
import { call, upload } from "./service.js";

const image = document.querySelector("#avatar");
const message = document.querySelector("#message");

/** Shows the newest public avatar, so the old one stays while a moderator looks at the next. */
async function show() {
  const { items } = await call("/photos?preset=avatar&public=true");
  const [newest, ...replaced] = items;
  if (!newest) return;
  image.src = newest.renditions[0].url;
  await Promise.all(replaced.map(({ id }) => call(`/photos/${id}`, "DELETE")));
}

async function change(file) {
  message.textContent = `Uploading ${file.name}…`;
  const photo = await processed(await upload(file, "avatar"));
  await show();
  message.textContent = photo.public ? "" : "Your new avatar waits for a moderator.";
}

function report(error) {
  message.textContent = error.message;
}

document.querySelector("#avatar-file").onchange = async ({ target }) => {
  target.disabled = true;
  await change(target.files[0]).catch(report);
  Object.assign(target, { disabled: false, value: "" });
};

show().catch(report);
