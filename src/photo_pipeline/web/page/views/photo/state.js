// The state of the photo view: the status document, the neighbours, and what the user has chosen.

import { Zoom } from "../../parts/zoom.js";
import { held, isRejected, photos, refresh, rendition } from "../../service/photos.js";
import { isInTrash } from "../../service/trash.js";
import { alike } from "./duplicates.js";
import { isBetween, listedNeighbours, readNeighbours } from "./neighbours.js";
import { details } from "./notices.js";
import { similar } from "./similar.js";

export const NEWER = 0;
export const OLDER = 1;

export class PhotoState {
  /** @type {Api.StatusDocument} null until it is read. */
  document = null;
  chosen = null; // the name of a rendition
  error = null; // why there is no document
  faces = { pressed: false, hovered: false }; // the state of the button that shows their boxes
  alike = null; // duplicates
  similar = [];
  letter = null; // the dead letter of a failed photo
  inTrash = false; // whether the user can restore the photo, if it is deleted
  near; // the id of the photo that the gallery focuses if this one is deleted
  #revealed = null; // the SHA-256 of the rejected file that the moderator has asked to see
  #readingNeighbours = false;
  #changed;

  /**
   * @param {string} id
   * @param {() => void} changed
   */
  constructor(id, changed) {
    this.id = id;
    this.#changed = changed;
    this.zoom = new Zoom(changed);
    this.neighbours = [];
    this.#setNeighbours(listedNeighbours(id) ?? []);
  }

  /** The status document, or else what the lists know about the photo. */
  get photo() {
    return this.document ?? photos.get(this.id);
  }

  /** The rendition to show of *photo*. */
  shownOf(photo) {
    return photo.renditions.find((one) => one.name === this.chosen) ?? rendition(photo, 1280);
  }

  /** Whether the picture is shown although it is rejected. A new file is hidden again. */
  get isRevealed() {
    return Boolean(this.document) && isRejected(this.document) && this.#revealed === this.document.sha256;
  }

  toggleRevealed() {
    this.#revealed = this.isRevealed ? null : this.document.sha256;
    this.#changed();
  }

  showFaces(change) {
    Object.assign(this.faces, change);
    this.#changed();
  }

  choose(name) {
    this.chosen = name;
    this.#changed();
  }

  /** Accept a status document, unless a newer one has overtaken it. */
  accept(document) {
    if (this.document && document.revision < this.document.revision) return;
    this.document = document;
    this.error = null;
    this.#changed();
  }

  /** Read the status document, and then the duplicates, similar photos and the dead letter. */
  async read() {
    try {
      const document = await refresh(this.id);
      if (document.status === "deleted") this.inTrash = await isInTrash(document);
      this.accept(document);
    } catch (error) {
      if (!this.document) this.error = error;
      this.#changed();
      return;
    }
    if (this.document.status === "deleted") return;
    this.findNeighbours();
    const { document } = this;
    this.#readSimilar(document);
    const failed = document.status === "failed";
    [this.alike, this.letter] = await Promise.all([alike(document), failed ? details(document) : null]);
    this.#changed();
  }

  async #readSimilar(document) {
    this.similar = await similar(document);
    this.#changed();
  }

  /** @param {Photo[]} changed */
  photosChanged(changed) {
    // The response to the first read may be older than a change that arrives before it.
    const isStale = !this.document || photos.get(this.id)?.revision !== this.document.revision;
    const hasChanged = isStale && changed.some((one) => one.id === this.id);
    if (hasChanged || changed.some((one) => this.#isOutdatedCopy(one))) this.read();
    this.findNeighbours(changed);
  }

  /** Whether *photo* is listed as a duplicate with its picture, but has been taken down. */
  #isOutdatedCopy(photo) {
    return held(photo) && this.alike?.items.some(({ id, url }) => id === photo.id && url);
  }

  /** Find the newer and the older photo, whenever they may have changed. */
  async findNeighbours(changed = []) {
    const { id, neighbours: before } = this;
    if (this.#readingNeighbours || !photos.has(id)) return;
    const outdated = changed.some((one) => isBetween(one, photos.get(id), before));
    // A photo can leave its list, for example when it gets its missing alt text. Its neighbours then stay.
    this.neighbours = listedNeighbours(id) ?? (outdated ? [] : before);
    const found = this.neighbours;
    if (!found.length || found.includes(undefined) || found.some((one) => one?.status === "deleted")) {
      this.#readingNeighbours = true;
      this.neighbours = await readNeighbours(id);
      this.#readingNeighbours = false;
    }
    const after = this.neighbours;
    if (before.length === after.length && before.every((one, n) => one === after[n])) return;
    this.#setNeighbours(after);
    this.#changed();
  }

  #setNeighbours(neighbours) {
    this.neighbours = neighbours;
    this.near = neighbours.findLast((one) => one && one.status !== "deleted")?.id ?? this.near;
  }
}
