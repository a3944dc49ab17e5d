import { call } from "./service.js";

/** Lets the user make the photo private or public. `onChange` gets the changed photo. */
export function showPrivacy(figure, photo, onChange, onError) {
  if (photo.private) {
    // Only signed URLs lead to a private picture, and it has no page for visitors.
    figure.querySelector("img")?.setAttribute("srcset", photo.srcset_auto ?? "");
    figure.querySelector("a")?.removeAttribute("href");
  }
  const checkbox = figure.querySelector("[name=private]");
  checkbox.checked = photo.private;
  checkbox.onchange = async () => {
    checkbox.disabled = true;
    try {
      onChange(await call(`/photos/${photo.id}`, "PATCH", { private: checkbox.checked }));
    } catch (error) {
      Object.assign(checkbox, { checked: photo.private, disabled: false });
      onError(error);
    }
  };
}
