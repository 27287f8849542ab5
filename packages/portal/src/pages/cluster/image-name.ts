// An image of this registry, as a person types it.

import type { ApiSwarmImage } from "@sampan/registry/schema";

/** Accepts a name copied from a pull command, which starts with `host`. The tag defaults to `latest`. */
export function parseImageName(text: string, host: string): ApiSwarmImage | null {
  const typed = text.trim();
  const name = typed.startsWith(`${host}/`) ? typed.slice(host.length + 1) : typed;
  const [, repository, tag = "latest", digest] =
    /^([^\s:@]+\/[^\s:@]+)(?::([^\s:@/]+))?(?:@(\S+))?$/.exec(name) ?? [];
  if (repository === undefined) return null;
  return digest === undefined ? { repository, tag } : { repository, digest };
}

export function formatImageName({ repository, tag, digest }: ApiSwarmImage): string {
  return digest === undefined ? `${repository}:${tag}` : `${repository}@${digest}`;
}
