// Blocks and pulls images at a registry without authentication.

import { equal } from "node:assert/strict";
import type { ApiBlock } from "../../../base/index.ts";

interface Registry {
  readonly url: string;
}

export async function block({ url }: Registry, image: string, reason = "bad"): Promise<ApiBlock> {
  const response = await fetch(`${url}/api/v2.0/system/blocks`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ image, reason }),
  });
  const text = await response.text();
  equal(response.status, 201, text);
  return JSON.parse(text);
}

export async function unblock({ url }: Registry, digest: string): Promise<void> {
  const response = await fetch(`${url}/api/v2.0/system/blocks/${digest}`, { method: "DELETE" });
  equal(response.status, 200, await response.text());
}

/** Returns the status line and the body. `name` has a tag or a digest. */
export async function pull(
  { url }: Registry,
  name: string,
  init: RequestInit = {},
): Promise<string> {
  const response = await fetch(`${url}/v2/${name.replace(/[@:]/, "/manifests/")}`, init);
  return `${response.status} ${response.statusText} ${await response.text()}`;
}

export function statusesOf(registry: Registry, ...names: string[]): Promise<number[]> {
  return Promise.all(names.map(async (name) => Number.parseInt(await pull(registry, name), 10)));
}
