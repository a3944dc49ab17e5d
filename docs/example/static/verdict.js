const APPEALABLE = ["rejected", "blocked"];

/** Replaces the picture of a photo that is not served by the moderator's statement and an appeal form. */
export function showVerdict(figure, photo) {
  if (photo.renditions.length) return;
  const panel = document.querySelector("#verdict").content.firstElementChild.cloneNode(true);
  const isRejected = APPEALABLE.includes(photo.moderation.verdict);
  panel.querySelector("strong").textContent = `${photo.filename} ${isRejected ? "was rejected" : "waits for a moderator"}`;
  panel.querySelector("p").textContent = photo.moderation.statement ?? ""; // plain text, so never innerHTML
  panel.querySelector("form").action = `/photos/${photo.id}/appeal`;
  panel.querySelector("form").hidden = !isRejected;
  figure.querySelector("a").replaceWith(panel);
}
