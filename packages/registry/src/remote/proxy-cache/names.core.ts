// Maps a requested repository of a proxy cache project to its upstream name and its stored name.

import { parseRepositoryName, type RepositoryName } from "@sampan/oci/model";
import { parseMirrorHost } from "../../base/index.ts";
import { addressOf, type RegistryType } from "../registries/registry-type.core.ts";

export interface ProxyNames {
  readonly remote: RepositoryName;
  readonly local: RepositoryName;
}

interface Endpoint {
  readonly type: string;
  readonly url: string;
}

const ollamaUrl = /^https?:\/\/(?:registry\.ollama\.ai|ollama\.com)(?::\d+)?$/i;

/**
 * `nginx` and `library/nginx` are one repository on Docker Hub, so they share one cached copy. The same
 * holds for Ollama's registry, whose client can name only `PROJECT/MODEL`. Returns null if a resulting
 * name is invalid.
 */
export function proxyNamesOf(requested: string, endpoint: Endpoint | null): ProxyNames | null {
  const [project, ...path] = requested.split("/");
  const hasLibrary = endpoint?.type === "docker-hub" || ollamaUrl.test(endpoint?.url ?? "");
  if (hasLibrary && path.length === 1) path.unshift("library");
  const remote = parseRepositoryName(path.join("/"));
  const local = parseRepositoryName([project, ...path].join("/"));
  return remote.ok && local.ok ? { remote: remote.value, local: local.value } : null;
}

const dockerHubUrl = /^https?:\/\/(?:[\w-]+\.)*docker\.(?:io|com)(?::\d+)?$/i;

export function isDockerHub({ type, url }: Endpoint): boolean {
  return type === "docker-hub" || dockerHubUrl.test(url);
}

/**
 * Returns the host that requests to an endpoint name in `ns`: the mirrored one, unless it is the
 * endpoint's.
 */
export function namespaceFor(
  mirrorHost: string | undefined,
  endpoint: { readonly type: RegistryType; readonly url: string },
): string | undefined {
  return mirrorHost === parseMirrorHost(addressOf(endpoint).host) ? undefined : mirrorHost;
}
