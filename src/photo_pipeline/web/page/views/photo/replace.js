// Replace the file of a photo: choose it, confirm, send it, and show what has become of it.

import { failure, reason } from "../../parts/messages.js";
import { h } from "../../parts/preact.js";
import { ProgressToast } from "../../parts/progress-toast.js";
import { t } from "../../parts/text.js";
import { button, icon, openDialog, toast } from "../../parts/ui.js";
import { ApiError, apiUrl, reportKeyNeeded } from "../../service/api.js";
import { inProgress, isRejected, refreshQuietly } from "../../service/photos.js";
import { changeSeenPicture } from "../../service/seen-picture.js";
import { abortOnStall } from "../../service/stalls.js";
import { pickFiles } from "../../uploads/choose.js";

/** @param {Api.StatusDocument} photo */
export const chooseReplacement = (photo) => pickFiles({}, ([file]) => file && confirm(photo, file));

/** Ask first, because the old file cannot be brought back. */
function confirm(photo, file) {
  let keepsTexts = true;
  const onChange = ({ currentTarget }) => {
    keepsTexts = currentTarget.checked;
  };
  const onClick = () => {
    const form = new FormData();
    if (!keepsTexts) form.append("keep_texts", "false");
    form.append("file", file);
    dialog.close();
    replace(photo, file, form);
  };
  const dialog = openDialog(
    { class: "ask", "aria-labelledby": "replace-title", "aria-describedby": "replace-help" },
    h("h2", { id: "replace-title" }, t("photo.replace.title", { name: photo.filename, file: file.name })),
    h(
      "div",
      { id: "replace-help" },
      h("p", {}, t("photo.replace.help")),
      photo.cover && h("p", { class: "warning" }, t("photo.replace.covered")),
      photo.moderation?.verdict === "approved" && h("p", { class: "warning" }, t("photo.replace.approved")),
      isRejected(photo) && h("p", { class: "warning" }, t("photo.replace.rejected")),
    ),
    h(
      "label",
      { class: "choice" },
      h("input", { type: "checkbox", defaultChecked: true, onChange }),
      h("span", {}, h("b", {}, t("photo.replace.keepTexts")), h("small", {}, t("photo.replace.keepTextsHelp"))),
    ),
    h(
      "p",
      { class: "row" },
      button(t("photo.replace.cancel"), { onClick: () => dialog.close() }),
      button(t("photo.replace.open"), { kind: "main", onClick }, "upload"),
    ),
  );
}

/** Send the form with the file, and show the progress in every view. */
async function replace(photo, file, form) {
  const progress = new ProgressToast(t("photo.replace.sending", { file: file.name }), 1);
  progress.show();
  try {
    await changeSeenPicture(photo, (revision) => send(photo.id, revision, form, (share) => progress.show(share)));
    toast(t("photo.replace.sent", { file: file.name })); // the notice in the photo view reports the rest
    refreshQuietly(photo);
  } catch (error) {
    // The API's detail for the same file names a route, which only a program can use.
    const isSameFile = error.code === "invalid_request" && photo.cover;
    const why = isSameFile ? t("photo.replace.sameFile") : error.message;
    toast(t("photo.replace.refused", { name: photo.filename, reason: why }));
  } finally {
    progress.remove();
  }
}

/** Use XMLHttpRequest, because fetch does not report upload progress. */
const send = (id, revision, form, onProgress) =>
  new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open("PUT", apiUrl(`/photos/${id}/original`));
    request.setRequestHeader("If-Match", `"${revision}"`);
    request.responseType = "json";
    request.upload.onprogress = ({ loaded, total }) => onProgress(loaded / total);
    request.onloadend = () => {
      const { status, response } = request;
      if (status === 401) reportKeyNeeded();
      if (status === 202) resolve(response);
      else reject(new ApiError(status, response ?? (status === 413 ? { code: "proxy_limit" } : {})));
    };
    abortOnStall(request);
    request.send(form);
  });

/**
 * The notice about a new file that is being processed, or whose run has failed.
 * @param {Api.StatusDocument} photo
 */
export function replacement(photo) {
  const { status, error } = photo.replacement ?? {};
  if (status === "pending" && inProgress(photo)) {
    const title = t("photo.replace.pending");
    const value = photo.stages.filter((stage) => stage.status === "done").length;
    return h(
      "section",
      { class: "notice" },
      h("h2", {}, icon("wait"), title),
      h("p", {}, t("photo.replace.pendingHelp")),
      h("p", { class: "row" }, h("progress", { max: photo.stages.length, value, "aria-label": title })),
    );
  }
  if (status !== "failed") return null;
  const why = error.code === "quota_exceeded" ? reason(error.code, error.message) : failure(error.code).title;
  return h(
    "section",
    { class: "notice alarm" },
    h("h2", {}, icon("alert"), t("photo.replace.failed")),
    h("p", {}, t("photo.replace.failedHelp", { reason: why })),
  );
}
