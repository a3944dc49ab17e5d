// tests/e2e/contracts/test_generated_clients.py compiles this with the generated types, and calls `use`.
import createClient from "openapi-fetch";
import type { components, paths, webhooks } from "./api.d.ts";

type Schemas = components["schemas"];
type Webhook = webhooks["outcome"]["post"]["requestBody"]["content"]["application/json"];

export async function use(baseUrl: string, key: string) {
  const api = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${key}` } });
  const page = await api.GET("/photos", { params: { query: { metadata: ["album=Iceland", "order=7"] } } });
  const ids = page.data!.items.map((photo) => photo.id);
  const path = { id: ids[0] };
  const photo = await api.GET("/status/{id}", { params: { path } });
  const original = await api.GET("/photos/{id}/original", { params: { path }, parseAs: "blob" });
  const uploadUrl = await api.POST("/uploads", { body: { max_bytes: 1000 } });
  const verdict: "sharp" | "soft" | "blurred" | undefined = photo.data!.detection?.sharpness?.verdict;
  return { ids, verdict, bytes: original.data!.size, maxBytes: uploadUrl.data!.max_bytes };
}

export function words({ photo: { detection } }: Webhook): string[] {
  const names = [...(detection?.tags ?? []), ...(detection?.rules ?? [])].map(({ name }) => name);
  // @ts-expect-error: a face has no text
  detection?.faces?.[0].text.length;
  return [...names, ...(detection?.codes ?? []).map(({ text }) => text)];
}

export const factOfAnotherDetector = (detection: Schemas["Detection"]): unknown => detection.plates;

// Fields with defaults are optional.
export const job: Schemas["JobBody"] = { action: "reprocess", photos: { preset: "web" } };
export const download: Schemas["DownloadBody"] = { photos: { batch: "order-7" } };
