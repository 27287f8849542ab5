// Sends requests to the management API with the browser's session cookie.

import { type ApiErrors, apiBase } from "@sampan/registry/schema";

export type Query = Readonly<Record<string, string | number | boolean | null | undefined>>;

export interface RequestOptions {
  /** Parameters that are empty, null or undefined are left out. */
  readonly query?: Query;
  /** Sent as JSON, unless it is `URLSearchParams`. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** A request that failed. `status` is 0 if the registry could not be reached. */
export class ApiError extends Error {
  readonly status: number;
  /** The response's JSON, or null. */
  readonly body: unknown;

  constructor(status: number, message: string, body: unknown = null) {
    super(message);
    this.status = status;
    this.body = body;
  }
}

/** Returns true if the same request would fail again, for example because its target was deleted. */
export function isRejected(error: Error | null): boolean {
  return error instanceof ApiError && [400, 401, 403, 404].includes(error.status);
}

/** Headers for a request that the user did not cause. It must not keep an idle session alive. */
export const noSessionRenewal = { "X-Harbor-No-Session-Renewal": "true" } as const;

const csrfHeader = "X-Harbor-CSRF-Token";
let csrfToken = "";

/** Builds a path from users' text: path`/projects/${name}` escapes the name. */
export function path(parts: TemplateStringsArray, ...values: (string | number)[]): string {
  return String.raw({ raw: parts }, ...values.map(encodeURIComponent));
}

/** As in Harbor, the slashes in a repository's name are escaped twice. */
export function repositoryPath(project: string, repository: string): string {
  return path`/projects/${project}/repositories/${encodeURIComponent(repository)}`;
}

/** `target` is relative to /api/v2.0, except for the login routes under /c/. */
export function apiUrl(target: string, query: Query = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if ((value ?? "") !== "") parameters.set(name, String(value));
  }
  const base = target.startsWith("/c/") ? "" : apiBase;
  return `${base}${target}${parameters.size === 0 ? "" : `?${parameters}`}`;
}

/** Returns the response whatever its status. Throws `ApiError` if none arrives. */
export async function send(
  url: string,
  init: Omit<RequestInit, "headers"> & Pick<RequestOptions, "headers">,
): Promise<Response> {
  const headers = {
    // Without this, a project whose name is a number would be looked up by id.
    "X-Is-Resource-Name": "true",
    // Browsers send no Sec-Fetch headers over plain HTTP, and would show a password dialog on 401.
    "X-Requested-With": "XMLHttpRequest",
    [csrfHeader]: csrfToken,
    ...init.headers,
  };
  const response = await fetch(url, { ...init, headers }).catch((error: unknown) => {
    throw init.signal?.aborted ? error : new ApiError(0, "");
  });
  csrfToken = response.headers.get(csrfHeader) ?? csrfToken;
  return response;
}

/** Throws `ApiError` unless the response has a 2xx status. */
export async function request(
  method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE",
  target: string,
  { query, body, headers, signal }: RequestOptions = {},
): Promise<Response> {
  const isJson = body !== undefined && !(body instanceof URLSearchParams);
  const response = await send(apiUrl(target, query), {
    method,
    signal,
    body: isJson ? JSON.stringify(body) : (body as URLSearchParams | undefined),
    headers: { ...(isJson ? { "Content-Type": "application/json" } : {}), ...headers },
  });
  if (response.ok) return response;
  const failure = (await response.json().catch(() => null)) as Partial<ApiErrors> | null;
  throw new ApiError(
    response.status,
    failure?.errors?.[0]?.message ?? `HTTP ${response.status}`,
    failure,
  );
}

export async function getJson<Body>(target: string, options?: RequestOptions): Promise<Body> {
  return (await request("GET", target, options)).json();
}

export async function postJson<Body>(
  target: string,
  body: unknown,
  signal?: AbortSignal,
): Promise<Body> {
  return (await request("POST", target, { body, signal })).json();
}
