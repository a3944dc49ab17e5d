// The changes that the user makes to a selection. Each loads the photos that it needs, and then renders.

import { counts } from "../../../service/counts.js";
import { dayOfPhoto } from "../terms.js";

export class SelectionController {
  /**
   * @param {import("../../../service/lists.js").List} list
   * @param {import("./selection.js").Selection} selection
   * @param {() => void} draw
   */
  constructor(list, selection, draw) {
    this.list = list;
    this.selection = selection;
    this.draw = draw;
  }

  /** How many photos the search finds; null if that is unknown. */
  get total() {
    const { list } = this;
    if (list.complete) return list.photos.length;
    if (Object.keys(list.terms).length) return list.total;
    const { queued, processing, done, failed } = counts().photos ?? {};
    return queued + processing + done + failed || null;
  }

  clear() {
    this.selection.clear();
    this.draw();
  }

  set(photos, on) {
    this.selection.set(photos, on);
    this.draw();
  }

  flip(photo) {
    this.selection.flip(photo);
    this.draw();
  }

  /** Select a photo, and begin a range there. */
  hold(photo) {
    this.selection.set([photo], true);
    this.selection.begin(photo);
    this.draw();
  }

  selectEverything() {
    if (this.list.complete) this.selection.set(this.list.photos, true);
    else this.selection.selectEverything(this.total);
    this.draw();
  }

  /** Extend the range to *photo*; without a range, one begins at *from*. */
  async extend(from, photo) {
    const { list, selection } = this;
    if (!selection.from) selection.begin(from);
    const [first, last] = [selection.from, photo].sort((a, b) => (a.order < b.order ? 1 : -1));
    const inside = ({ above, below }) => below && below < first.order && (!above || above > last.order);
    for (let gap = list.gaps.find(inside); gap && !list.error; gap = list.gaps.find(inside)) await list.fill(gap);
    selection.extend(photo);
    this.draw();
  }

  /** Select or deselect a section: the results of a search, or a day, which may be loaded only in part. */
  async flipDay({ found, photos }, on) {
    if (found) return on ? this.selectEverything() : this.clear();
    const { list, selection } = this;
    const day = dayOfPhoto(photos[0], list.dateField);
    const ofDay = () => list.photos.filter((photo) => dayOfPhoto(photo, list.dateField) === day);
    while (on && !list.byUpload && !list.error && !list.complete && ofDay().includes(list.photos.at(-1)))
      await list.more();
    while (on && list.byUpload && !list.error) {
      const all = ofDay();
      const [oldest, newest] = [all[0].order, all.at(-1).order].sort();
      const inside = (key) => key && key <= newest && key >= oldest;
      const gap = list.gaps.find(({ above, below }) => inside(above) || inside(below));
      if (!gap) break;
      await list.fill(gap, !inside(gap.above));
    }
    selection.set(ofDay(), on);
    selection.begin(ofDay()[0]);
    this.draw();
  }

  /** Select only the *photos* for which an action failed, unless the selection has changed since *version*. */
  keep(photos, reasonOf, version = this.selection.version) {
    const { selection } = this;
    if (selection.version !== version) return;
    selection.clear();
    selection.set(photos, true);
    for (const photo of photos) selection.reasons.set(photo, reasonOf(photo));
    selection.changed(); // a later gallery view may show it by now
  }
}
