// The User-Agent header of outbound requests.

import { readFileSync } from "node:fs";

let cached: string | null = null;

/** Returns `sampan/VERSION`. All packages of the repository have the same version. */
export function defaultUserAgent(): string {
  if (cached === null) {
    const manifest = readFileSync(new URL("../../../package.json", import.meta.url), "utf8");
    cached = `sampan/${JSON.parse(manifest).version}`;
  }
  return cached;
}
