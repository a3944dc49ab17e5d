// Whether new uploads are private. The choice survives a reload, and the upload button shows it.

import { h, render } from "../parts/preact.js";
import { remember, remembered } from "../parts/storage.js";
import { t } from "../parts/text.js";
import { icon } from "../parts/ui.js";
import { isFixed } from "../service/session.js";

const STORED = "upload-privately";

// Read once: another tab must not change what the button of this tab promises.
let isChosen = remembered(STORED, false);

/** Whether to send `private`. If a token fixes the field, the API decides. */
export const uploadsPrivately = () => isChosen && !isFixed("private");

export function showUploadButton() {
  const [iconName, text] = uploadsPrivately() ? ["lock", t("uploads.privately")] : ["upload", t("frame.upload")];
  render([icon(iconName), h("span", {}, text)], document.getElementById("upload"));
}

function onChange({ currentTarget }) {
  isChosen = currentTarget.checked;
  remember(STORED, isChosen);
  showUploadButton();
}

/** The checkbox of the upload menu. */
export const privacyOption = () =>
  !isFixed("private") &&
  h(
    "label",
    { class: "privately" },
    h("input", { type: "checkbox", checked: isChosen, onChange }),
    h("span", {}, h("b", {}, t("uploads.privately")), h("small", {}, t("uploads.privatelyHelp"))),
  );
