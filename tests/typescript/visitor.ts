// tests/e2e/contracts/test_generated_clients.py compiles this with the types for a visitor's key, and calls `use`.
import createClient from "openapi-fetch";
import type { components, paths } from "./api.d.ts";

type Photo = components["schemas"]["VisitorPhoto"];
type Search = NonNullable<paths["/photos"]["get"]["parameters"]["query"]>;

export async function use(baseUrl: string, key: string) {
  const api = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${key}` } });
  const page = await api.GET("/photos", { params: { query: { order: "newest", limit: 100 } } });
  const { id } = page.data!.items[0];
  const { data: photo } = await api.GET("/photos/{id}", { params: { path: { id } } });
  const path = { id, rendition: photo!.renditions[0].name };
  const query = { download: "Harbour" };
  const saved = await api.GET("/photos/{id}/{rendition}", { params: { path, query }, parseAs: "blob" });
  return {
    fields: [...new Set([...page.data!.items, photo!].flatMap(Object.keys))],
    disposition: saved.response.headers.get("Content-Disposition"),
  };
}

export function fields(photo: Photo): (string | undefined)[] {
  // @ts-expect-error: only other keys get it
  photo.created_at;
  // @ts-expect-error: only guests get it
  photo.filename;
  // @ts-expect-error: a visitor's rendition has no checksum
  photo.renditions[0].sha256;
  // @ts-expect-error: a title can be missing
  photo.title.length;
  return [photo.title, ...photo.tags, ...photo.keywords, photo.srcset.jpeg];
}

export function requests(api: ReturnType<typeof createClient<paths>>): Search[] {
  // @ts-expect-error: the key may not fetch originals
  api.GET("/photos/{id}/original", { params: { path: { id: "a" } } });
  // @ts-expect-error: the key may not delete
  api.DELETE("/photos/{id}", { params: { path: { id: "a" } } });
  return [
    { q: "harbour", owner: "ada", from: "2026-01-01" },
    // @ts-expect-error: the key may not search by folder
    { folder: "Smith" },
    // @ts-expect-error: only guests may use this order
    { order: "filename" },
  ];
}
