// Types for `tsc --checkJs`; browsers never load them. `make check` generates the namespace Api from the OpenAPI document.

/** The fields of the API that the photo store keeps. */
type KeptField =
  | "id"
  | "status"
  | "revision"
  | "stage"
  | "filename"
  | "bytes"
  | "width"
  | "height"
  | "preset"
  | "batch"
  | "alt_text"
  | "origin"
  | "created_at"
  | "taken_at"
  | "published_at"
  | "placeholder"
  | "picture_version"
  | "moderation"
  | "private"
  | "public"
  | "error";

type Rendition = Pick<Api.RenditionDocument, "name" | "stage" | "width" | "height" | "format" | "url" | "reserved">;

/** A photo in the store. While it is uploading, its `id` is null. */
interface Photo extends Partial<Pick<Api.PhotoSummary, KeptField>> {
  /** The sort key in lists. */
  order: string;
  /** Its tags, else its labels. */
  tags?: string[];
  renditions?: Rendition[];
  stages?: Record<string, Api.StageStatus>;
  /** The revision of the latest response; events may have raised `revision` since. */
  read?: number;
  /** Whether it must be read again before it is shown. */
  stale?: boolean;
  /** Its real status while a deletion hides it. */
  kept?: Api.PhotoStatus;

  // Only uploads of this tab have these.
  file?: File;
  /** The object URL of its thumbnail. */
  preview?: string;
  /** The share that was sent; null while it is queued, undefined once it has arrived. */
  sending?: number;
  /** Why it is waiting for a retry. */
  pause?: string;
  /** Whether the connection was lost. */
  cut?: boolean;
  /** Whether a reload would lose its bytes. */
  unkept?: boolean;
}

/** The texts of each language, by its code. The API puts the files of locales/ in front of the script. */
// biome-ignore lint/suspicious/noExplicitAny: the texts are nested JSON of any depth
declare const LANGUAGES: Record<string, any>;

/** The props of a view: the query of its route, and the segment after the view's name. */
interface Route {
  query: URLSearchParams;
  id?: string;
}
