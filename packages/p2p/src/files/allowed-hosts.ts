// Applies the list of allowed sources to the URL of a file. Pure.

import { isListed } from "../source/registry-location.ts";
import type { Refusal } from "../source/source.ts";
import { portOf, refusal } from "./file-request.ts";

/** Returns a refusal if the URL's host is not in `hosts`. Null allows every host. */
export function checkHost(url: URL, hosts: readonly string[] | null): Refusal | null {
  if (hosts === null || isListed(`${url.hostname}:${portOf(url)}`, hosts)) return null;
  return refusal(502, `${url.host} is not in the list of allowed sources`);
}
