// Creates the client of a remote registry: the standard /v2/ client, with the differences of the
// registry's type from providers/.

import { type Env, ok, type Result } from "@sampan/env";
import {
  parseRepositoryName,
  type RepositoryName,
  type Tag,
  uncountedHeaders,
} from "@sampan/oci/model";
import {
  type Credentials,
  createHttpClient,
  createRemote,
  type HttpClient,
  type HttpClientOptions,
  type JsonApi,
  type LoginBackoff,
  type Remote,
  type RemoteFailure,
  type RemoteRepository,
  validNames,
  withAnnouncedWaits,
} from "@sampan/oci/remote";
import type { ApiPullTimes } from "../../base/index.ts";
import { type ArtifactListOptions, type ListedArtifact, listArtifacts } from "./artifact-list.ts";
import { parseNameFilter } from "./name-filter.core.ts";
import { createArtifactoryProvider } from "./providers/artifactory.ts";
import { createAzureProvider } from "./providers/azure.ts";
import { deleteTagAnywhere } from "./providers/distribution.ts";
import { createDockerHubProvider } from "./providers/docker-hub.ts";
import { createEcrProvider } from "./providers/ecr.ts";
import { createGithubProvider } from "./providers/github.ts";
import { createGitlabProvider } from "./providers/gitlab.ts";
import { createGoogleProvider } from "./providers/google.ts";
import { createHarborProvider } from "./providers/harbor.ts";
import {
  type Answer,
  type NewProject,
  type Provider,
  type ProviderDeps,
  refusal,
  type Signal,
} from "./providers/provider.ts";
import { type PullTimesRequest, readPullTimes } from "./providers/pull-times.ts";
import { createQuayProvider } from "./providers/quay.ts";
import { addressOf, type RegistryType, supportsChunkedUpload } from "./registry-type.core.ts";

export interface RemoteTarget {
  readonly type: RegistryType;
  readonly url: string;
  readonly insecure: boolean;
  /** PEM; empty to trust the system's CAs. */
  readonly caCertificate: string;
  /** PEM, for mutual TLS. */
  readonly clientCertificate?: { readonly cert: string; readonly key: string };
  /** Null for anonymous access. */
  readonly credentials: Credentials | null;
  /** Without it, a refused password is sent every time, as an administrator's test requires. */
  readonly loginBackoff?: LoginBackoff | undefined;
}

/** Rejections are returned as values. An unreachable or broken registry causes an IoError. */
export interface RegistryConnection {
  readonly registry: {
    readonly id: number;
    readonly name: string;
    readonly type: RegistryType;
    readonly url: string;
  };
  /** On Docker Hub, `alpine` means `library/alpine`. `namespace` is as in `Remote`. */
  repository(name: RepositoryName, namespace?: string, cache?: string): RemoteRepository;
  /**
   * Returns the sorted names that match a doublestar pattern; an empty pattern matches all. A
   * pattern without wildcards needs no request, so its repositories may not exist.
   */
  listRepositories(
    namePattern: string,
    signal?: AbortSignal,
  ): Promise<Result<RepositoryName[], RemoteFailure>>;
  /**
   * Returns the repository's tags and, if the provider lists them, its untagged artifacts. The list is
   * empty if the repository does not exist.
   */
  listArtifacts(
    name: RepositoryName,
    signal?: AbortSignal,
    options?: ArtifactListOptions,
  ): Promise<Result<ListedArtifact[], RemoteFailure>>;
  /** Returns null if the registry reports no pull times. */
  readPullTimes(request: PullTimesRequest): Answer<ApiPullTimes | null>;
  /** Creates what a push needs, if it is missing: a Harbor project, or an ECR or Artifactory repository. */
  prepareRepository(
    name: RepositoryName,
    signal?: AbortSignal,
    settings?: NewProject,
  ): Promise<Result<null, RemoteFailure>>;
  /** The management API of a Harbor or a Sampan. */
  readonly harborApi?: JsonApi | undefined;
  /** Deletes one tag and no other. Succeeds if the tag does not exist. */
  deleteTag(
    name: RepositoryName,
    tag: Tag,
    signal?: AbortSignal,
  ): Promise<Result<null, RemoteFailure>>;
  /** Returns the connection to the pool. Call it after the last request or stream has ended. */
  close(): void;
}

export interface RegistryClient extends Omit<RegistryConnection, "registry">, Pick<Remote, "ping"> {
  /** Returns the names of the registry's global labels, if it has labels. */
  listLabels(signal?: AbortSignal): Answer<string[]>;
}

export interface ClientOptions extends Pick<HttpClientOptions, "stallMs" | "connectionsMax"> {
  readonly retriesMax: number;
  /** Makes a wait that the registry announces apply to later requests too. */
  readonly remembersWaits?: boolean;
  /** Asks a Harbor or a Sampan not to count the reads as pulls. */
  readonly isReplication?: boolean;
  /** Sends the requests. By default, a client of the network with the target's TLS settings. */
  readonly http?: HttpClient;
}

const providers: Readonly<Record<RegistryType, (env: Env, deps: ProviderDeps) => Provider>> = {
  "aws-ecr": createEcrProvider,
  "azure-acr": createAzureProvider,
  "docker-hub": createDockerHubProvider,
  "docker-registry": () => ({}),
  "github-ghcr": createGithubProvider,
  gitlab: createGitlabProvider,
  "google-gcr": createGoogleProvider,
  harbor: createHarborProvider,
  "jfrog-artifactory": createArtifactoryProvider,
  quay: createQuayProvider,
};

export function openClient(env: Env, target: RemoteTarget, options: ClientOptions): RegistryClient {
  const { type, insecure, caCertificate, clientCertificate } = target;
  const { stallMs, connectionsMax, retriesMax } = options;
  const origin = addressOf(target);
  const tls = {
    registry: origin,
    insecure,
    ...(caCertificate === "" ? {} : { ca: caCertificate }),
    ...(clientCertificate === undefined ? {} : { clientCertificate }),
  };
  const plainHttp = options.http ?? createHttpClient(env, { stallMs, connectionsMax, ...tls });
  const patient = options.remembersWaits ? withAnnouncedWaits(env.clock, plainHttp) : plainHttp;
  const http = target.loginBackoff?.guard(patient) ?? patient;
  const deps = { http, origin, credentials: target.credentials, retriesMax };
  const provider = providers[type](env, deps);
  const { credentials = target.credentials, hasDeleteAction } = provider;
  const isUncounted = options.isReplication === true && type === "harbor";
  const identity = isUncounted ? { headers: uncountedHeaders } : {};
  const remote = createRemote(
    env,
    { credentials, http: provider.http ?? http },
    { registry: origin, stallMs, connectionsMax, retriesMax, hasDeleteAction, ...identity },
  );

  function repository(given: RepositoryName, namespace?: string, cache?: string): RemoteRepository {
    const name = type === "docker-hub" ? withLibrary(given) : given;
    const plain = remote.repository(name, namespace, cache);
    return {
      ...plain,
      async deleteManifest(reference, signal, ...rest) {
        const standard = () => plain.deleteManifest(reference, signal, ...rest);
        if (reference.type === "digest") return standard();
        const deletion = { name, tag: reference.tag, signal, standard };
        const deleted = await (provider.deleteTag?.(deletion) ??
          deleteTagAnywhere(plain, deletion));
        return deleted.ok ? ok(null) : deleted;
      },
      pushBlob(digest, source, options) {
        const push = { ...options, needsPatch: provider.needsPatch };
        const whole = { ...push, chunkBytes: undefined, sessions: undefined };
        return plain.pushBlob(digest, source, supportsChunkedUpload(type) ? push : whole);
      },
    };
  }

  async function listBelow(parents: readonly string[], signal: Signal): Answer<string[]> {
    if (parents.length === 0) return ok([]);
    return (
      provider.listRepositories?.(parents, signal) ?? remote.listRepositories(signal && { signal })
    );
  }

  return {
    ping: (signal) => remote.ping(signal),
    repository,
    async listRepositories(namePattern, signal) {
      const filter = parseNameFilter(namePattern);
      if (!filter.ok) return refusal(400, `invalid name filter: ${filter.error}`);
      const { literals, parents, matches } = filter.value;
      const listed = await listBelow(parents, signal);
      if (!listed.ok) return listed;
      const names = [...new Set([...literals, ...listed.value.filter(matches)])].sort();
      const list = { name: `the repositories of ${origin.host}`, parse: parseRepositoryName };
      return ok(validNames(env, names, list));
    },
    async listArtifacts(given, signal, options = {}) {
      const tags = await repository(given).listTags(signal && { signal });
      if (!tags.ok && tags.error.code !== "not-found") return tags;
      const name = type === "docker-hub" ? withLibrary(given) : given;
      return await listArtifacts(
        provider,
        { name, tags: tags.ok ? tags.value : null, signal },
        options,
      );
    },
    async readPullTimes(request) {
      if (type !== "harbor" && type !== "docker-registry") return ok(null);
      const answer = await readPullTimes(env, deps, request);
      if (!answer.ok || answer.value !== null || request.onlyRunning) return answer;
      // A proxy may answer in place of a registry that is down, which then only seems to lack the API.
      if (type === "harbor") return refusal(404, `${origin.host} does not serve Harbor's API`);
      const tags = await repository(request.name).listTags(
        request.signal && { signal: request.signal },
      );
      return tags.ok || (tags.error.code === "not-found" && tags.error.errors.length > 0)
        ? answer
        : tags;
    },
    listLabels: async (signal) => provider.listLabels?.(signal) ?? ok([]),
    prepareRepository: async (name, signal, settings) =>
      provider.prepareRepository?.(name, signal, settings) ?? ok(null),
    harborApi: provider.harborApi,
    async deleteTag(name, tag, signal) {
      const deleted = await repository(name).deleteManifest({ type: "tag", tag }, signal);
      return !deleted.ok && deleted.error.code === "not-found" ? ok(null) : deleted;
    },
    close: () => http.close(),
  };
}

/** Docker Hub's official images are in the namespace `library`. */
function withLibrary(name: RepositoryName): RepositoryName {
  const full = parseRepositoryName(`library/${name}`);
  return !name.includes("/") && full.ok ? full.value : name;
}
