// The target of a request (a registry or a repository), with its URLs and token scopes.

import type { RepositoryName } from "../../model/index.ts";
import type { Exchange } from "./exchange.ts";

export interface RegistryEndpoint {
  readonly exchange: Exchange;
  readonly registry: URL;
}

export interface RepositoryEndpoint extends RegistryEndpoint {
  readonly name: RepositoryName;
  /** The value of `cacheHeader`, if the reader is a cache. */
  readonly cache?: string | undefined;
}

/** `path` follows the name: `manifests/latest`. A parsed name needs no escaping. */
export function repositoryUrl(endpoint: RepositoryEndpoint, path: string): URL {
  return new URL(`/v2/${endpoint.name}/${path}`, endpoint.registry);
}

export function repositoryScope(endpoint: RepositoryEndpoint, actions: string): string {
  return `repository:${endpoint.name}:${actions}`;
}

/** Adds `ns` to every request to the registry, including those for a next page, whose link may lack it. */
export function inNamespace(exchange: Exchange, registry: URL, namespace?: string): Exchange {
  if (namespace === undefined) return exchange;
  return (request) => {
    const url = new URL(request.url);
    if (url.origin === registry.origin) url.searchParams.set("ns", namespace);
    return exchange({ ...request, url });
  };
}
