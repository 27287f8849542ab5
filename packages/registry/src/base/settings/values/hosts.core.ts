// The registry hosts that mirrors answer for.

import { isRegistryHost } from "@sampan/oci/model";

export const dockerHub = "docker.io";

const dockerHubAlias = /^(?:(?:index|registry-1)\.docker\.io|(?:registry\.)?hub\.docker\.com)$/;

/** Takes a host or its URL. Returns one name for all spellings of the host, or null if it is invalid. */
export function parseMirrorHost(text: string): string | null {
  const host = text
    .trim()
    .toLowerCase()
    .replace(/^https?:\/\/|(?::443|:80)?\/?$/g, "");
  if (!isRegistryHost(host)) return null;
  return dockerHubAlias.test(host) ? dockerHub : host;
}

/** Parses the setting `host_aliases`. An invalid entry becomes null. */
export function parseHostAliases(text: string): (string | null)[] {
  return (text.match(/[^\s,]+/g) ?? []).map(parseMirrorHost);
}
