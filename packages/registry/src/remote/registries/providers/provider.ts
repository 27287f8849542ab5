// What a type of registry does differently from CNCF distribution, and helpers for its vendor API.

import { type Env, err, IoError, ok, type Result } from "@sampan/env";
import type { RepositoryName, Tag } from "@sampan/oci/model";
import {
  BoundedList,
  type Credentials,
  createAuthorization,
  createJsonApi,
  type HttpClient,
  type JsonApi,
  type RemoteFailure,
} from "@sampan/oci/remote";

export type Answer<Value> = Promise<Result<Value, RemoteFailure>>;
export type Signal = AbortSignal | undefined;

export interface ProviderDeps {
  readonly http: HttpClient;
  /** The URL that `/v2/` and the paths of the vendor's API are appended to. */
  readonly origin: URL;
  readonly credentials: Credentials | null;
  readonly retriesMax: number;
}

/** An absent member means the standard behaviour. */
export interface Provider {
  /** The login for /v2/, if it is not the stored one. */
  readonly credentials?: Credentials | null;
  /** The client for /v2/, if the provider authenticates the requests itself. */
  readonly http?: HttpClient;
  /** False if the token service rejects the action `delete`. */
  readonly hasDeleteAction?: boolean;
  /** True if the registry accepts the content of a blob only in PATCH requests. */
  readonly needsPatch?: boolean;
  /** Lists at least the repositories below `parents` (name-filter.core.ts). */
  readonly listRepositories?: (parents: readonly string[], signal: Signal) => Answer<string[]>;
  /** Lists the tags with their push times, and the untagged artifacts if the API has them. */
  readonly listDetails?: (name: RepositoryName, signal: Signal) => Answer<ArtifactDetail[]>;
  readonly listLabels?: (signal: Signal) => Answer<string[]>;
  readonly prepareRepository?: (
    name: RepositoryName,
    signal: Signal,
    settings?: NewProject,
  ) => Answer<null>;
  readonly harborApi?: JsonApi;
  /** Returns `not-found` if there is no such tag. */
  readonly deleteTag?: (deletion: TagDeletion) => Answer<unknown>;
}

/** The settings of a new Harbor project, in the form of its API. */
export interface NewProject {
  readonly metadata: object;
  readonly cve_allowlist: object | undefined;
}

export interface ArtifactDetail {
  /** Null for an untagged artifact. */
  readonly tag: string | null;
  /** As the API returned it; empty if it is missing. */
  readonly digest: string;
  readonly pushedMs: number | null;
  readonly labels?: readonly string[];
}

/** Returns the details of a manifest whose tags have no push times of their own. */
export function detailsOf(digest: unknown, tags: unknown, time: unknown): ArtifactDetail[] {
  const names = arrayIn(tags ?? null).map(textIn);
  const detail = { digest: textIn(digest ?? ""), pushedMs: timeIn(time) };
  return (names.length === 0 ? [null] : names).map((tag) => ({ ...detail, tag }));
}

/** Reads an RFC 3339 time or milliseconds since the epoch. Returns null for Go's zero time too. */
export function timeIn(json: unknown): number | null {
  const ms = typeof json === "string" ? Date.parse(json) : json;
  return typeof ms === "number" && ms > 0 ? Math.floor(ms) : null;
}

export interface TagDeletion {
  readonly name: RepositoryName;
  readonly tag: Tag;
  readonly signal: Signal;
  /** Sends the DELETE request of the OCI specification. */
  readonly standard: () => Answer<null>;
}

/** Opens an API that is authenticated by the `Authorization` header that `header` returns. */
export function openVendorApi(
  env: Env,
  { http, origin, retriesMax }: ProviderDeps,
  header: (signal: Signal) => Answer<string | null>,
): JsonApi {
  const authorization = {
    header: (_scope: string, signal: Signal) => header(signal),
    challenged: async () => ok(null),
  };
  return createJsonApi(env, { http, authorization }, { origin, retriesMax });
}

export function basic(credentials: Credentials | null): () => Answer<string | null> {
  const login = credentials && Buffer.from(`${credentials.username}:${credentials.password}`);
  return async () => ok(login && `Basic ${login.toString("base64")}`);
}

export function bearer(token: string | undefined): () => Answer<string | null> {
  return async () => ok(token === undefined ? null : `Bearer ${token}`);
}

/** Opens an API that uses the registry's own challenges and token service. */
export function openTokenApi(env: Env, deps: ProviderDeps): JsonApi {
  const { http, origin, credentials, retriesMax } = deps;
  const authorization = createAuthorization(env, { http, credentials, registry: origin });
  return createJsonApi(env, { http, authorization }, { origin, retriesMax });
}

/** Concatenates one list for each key. A key that the registry does not know adds nothing. */
export async function listEach<Key, Item>(
  keys: readonly Key[],
  list: (key: Key) => Answer<Item[]>,
): Answer<Item[]> {
  const all = new BoundedList<Item>("the registry's list of repositories", {
    pagesMax: keys.length,
  });
  for (const key of keys) {
    const listed = await list(key);
    if (listed.ok) all.addPage(listed.value);
    else if (listed.error.code !== "not-found") return listed;
  }
  return ok(all.items);
}

const failureCodes: Readonly<Record<number, RemoteFailure["code"]>> = {
  401: "unauthorized",
  403: "denied",
  404: "not-found",
  429: "too-many-requests",
};

/** A failure that does not come from a /v2/ response. */
export function refusal(status: number, message: string): Result<never, RemoteFailure> {
  const code = failureCodes[status] ?? "refused";
  return err({ code, status, errors: [], message, retryAfterMs: null });
}

/** The OCI specification allows both statuses for a registry that cannot delete by tag. */
export function isUnsupported(answer: Result<unknown, RemoteFailure>): boolean {
  return !answer.ok && [400, 405].includes(answer.error.status);
}

export function fieldOf(json: unknown, name: string): unknown {
  return typeof json === "object" && json !== null ? Reflect.get(json, name) : undefined;
}

/** Go servers send null for an empty list. */
export function arrayIn(json: unknown): readonly unknown[] {
  if (json === null || Array.isArray(json)) return json ?? [];
  throw new IoError("protocol", "the registry's API did not return a list");
}

export function textIn(json: unknown): string {
  if (typeof json === "string" || typeof json === "number") return String(json);
  throw new IoError("protocol", "the registry's API returned an item without a name or ID");
}

/** Returns the `name` of each object in a list. */
export function namesIn(json: unknown): string[] {
  return arrayIn(json).map((item) => textIn(fieldOf(item, "name")));
}
