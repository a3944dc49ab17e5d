const APPEALABLE = ["rejected", "blocked"];

/** Shows the moderator's statement. If the photo is not served, the statement and an appeal form replace its picture. */
export function showVerdict(figure, photo) {
  if (photo.renditions.length) {
    // An approval can have a statement too, such as the reply to an appeal.
    const textContent = photo.moderation?.statement;
    if (textContent) figure.append(Object.assign(document.createElement("p"), { textContent }));
    return;
  }
  const panel = document.querySelector("#verdict").content.firstElementChild.cloneNode(true);
  const isRejected = APPEALABLE.includes(photo.moderation.verdict);
  panel.querySelector("strong").textContent = `${photo.filename} ${isRejected ? "was rejected" : "waits for a moderator"}`;
  panel.querySelector("p").textContent = photo.moderation.statement ?? ""; // plain text, so never innerHTML
  panel.querySelector("form").action = `/photos/${photo.id}/appeal`;
  panel.querySelector("form").hidden = !isRejected;
  figure.querySelector("a").replaceWith(panel);
}
