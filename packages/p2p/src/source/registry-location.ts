// Resolves the registry of an image reference to a base URL. Pure.

import { isRegistryHost, parseRepositoryName, type RepositoryName } from "@sampan/oci/model";

export interface RegistryLocation {
  readonly base: URL;
  readonly repository: RepositoryName;
}

export interface LocationOptions {
  /** Registries that use plain HTTP, as `host` or `host:port`. Loopback ones always do. */
  readonly plainHttp: readonly string[];
}

/** Maps a registry to another host that serves its content, such as a company's mirror. */
export interface Upstream {
  /** The name in image references, in lower case. The port must match too. */
  readonly registry: string;
  readonly host: string;
  /** Prepended to each repository, such as the project of a proxy cache. Empty for none. */
  readonly prefix: string;
}

export interface Repository {
  readonly registry: string;
  readonly repository: string;
}

const dockerHub: readonly string[] = ["docker.io", "index.docker.io", "registry-1.docker.io"];

export type UpstreamHost = Omit<Upstream, "prefix">;

function findUpstream<Each extends UpstreamHost>(
  registry: string,
  upstreams: readonly Each[],
): Each | undefined {
  const names = isDockerHub(registry) ? dockerHub : [registry.toLowerCase()];
  return upstreams.find((each) => names.includes(each.registry));
}

/** Returns the registry and repository to read from. Mappings are not chained. */
export function upstreamOf(of: Repository, upstreams: readonly Upstream[]): Repository {
  const upstream = findUpstream(of.registry, upstreams);
  if (upstream === undefined) return of;
  const prefix = upstream.prefix === "" ? "" : `${upstream.prefix}/`;
  return { registry: upstream.host, repository: `${prefix}${fullRepository(of)}` };
}

/** Returns the query that names the registry to its mirror, as containerd does. A prefix needs none. */
export function mirrorQuery(registry: string, upstreams: readonly Upstream[]): string {
  if (findUpstream(registry, upstreams)?.prefix !== "") return "";
  return `?ns=${encodeURIComponent(upstreamHost(registry, []))}`;
}

/** Returns the host that the registry is read from, the same for every spelling of its name. */
export function upstreamHost(registry: string, upstreams: readonly UpstreamHost[]): string {
  const host = (findUpstream(registry, upstreams)?.host ?? registry).toLowerCase();
  return isDockerHub(host) ? "docker.io" : host;
}

export function isDockerHub(registry: string): boolean {
  return dockerHub.includes(registry.toLowerCase());
}

/** Returns `registry/repository`, the same for every spelling of a repository's name. */
export function canonicalName(of: Repository): string {
  const registry = of.registry.toLowerCase();
  return `${dockerHub.includes(registry) ? "docker.io" : registry}/${fullRepository(of)}`;
}

/** Docker Hub's official images are in `library`. */
function fullRepository({ registry, repository }: Repository): string {
  const isOfficial = dockerHub.includes(registry.toLowerCase()) && !repository.includes("/");
  return isOfficial ? `library/${repository}` : repository;
}

/** Returns null if the registry or repository name is invalid. */
export function locationOf(
  of: Repository,
  { plainHttp }: LocationOptions,
): RegistryLocation | null {
  const registry = of.registry.toLowerCase();
  const isHub = dockerHub.includes(registry);
  const repository = parseRepositoryName(fullRepository(of));
  if (!isRegistryHost(registry) || !repository.ok) return null;
  const host = isHub ? "registry-1.docker.io" : registry;
  const isPlain = isLoopbackName(registry) || isListed(registry, plainHttp);
  const text = `${isPlain ? "http" : "https"}://${host}`;
  return URL.canParse(text) ? { base: new URL(text), repository: repository.value } : null;
}

/** Returns true for a loopback name, which means a different machine on each node. */
export function isLoopbackName(registry: string): boolean {
  const host = hostOf(registry.toLowerCase());
  return (
    host === "localhost" ||
    host.endsWith(".localhost") ||
    host === "[::1]" ||
    /^127(\.\d{1,3}){3}$/.test(host)
  );
}

/** Returns true if the registry is in the list. An entry without a port matches every port. */
export function isListed(registry: string, list: readonly string[]): boolean {
  const name = registry.toLowerCase();
  return list.some((entry) => [name, hostOf(name)].includes(entry.toLowerCase()));
}

function hostOf(registry: string): string {
  return registry.replace(/:\d+$/, "");
}
