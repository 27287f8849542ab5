// Sends requests to the management API with the browser's session cookie.

import {
  type AnyParts,
  type Endpoint,
  type ReplyOf,
  type RequestOf,
  type Rest,
  requestLine,
} from "@sampan/registry/api";
import { type ApiErrors, type ErrorCode, errorCodeOf } from "@sampan/registry/schema";

/** The parts of the route's request. Fields of the query that are empty, null or undefined are left out. */
export type Parts<E extends Endpoint> = WithLooseQuery<RequestOf<E>>;
type WithLooseQuery<All> = {
  [Part in keyof All]: Part extends "query" ? Loose<All[Part]> : All[Part];
};
/** A value can be any text, because many come from the page's URL. The registry checks them. */
type Loose<Query> = { [Name in keyof Query]: Query[Name] | string | null };

export interface SendOptions {
  /** The body is sent as a form instead of JSON. */
  readonly isForm?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

export interface JsonResponse<Body> extends Response {
  json(): Promise<Body>;
}

/** A request that failed. `status` is 0 if the registry could not be reached. */
export class ApiError extends Error {
  readonly status: number;
  /** The response's JSON, or null. */
  readonly body: unknown;
  readonly headers: Headers;
  readonly code: ErrorCode | null;

  constructor(status: number, message: string, body: unknown = null, headers = new Headers()) {
    super(message);
    this.status = status;
    this.body = body;
    this.headers = headers;
    this.code = errorCodeOf(headers);
  }
}

export interface ChangedValue {
  readonly label: string;
  /** The old and the new value. */
  readonly text: string;
}

/** No request was sent, because the record is no longer what the page has shown (records.ts). */
export class RecordChangedError extends Error {
  readonly summary: string;
  readonly changes: readonly ChangedValue[];
  /** What the user can do next. */
  readonly hint: string;

  constructor(summary: string, changes: readonly ChangedValue[], hint: string) {
    super([summary, ...changes.map(({ label, text }) => `${label}: ${text}`), hint].join("\n"));
    this.summary = summary;
    this.changes = changes;
    this.hint = hint;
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

function lineOf(endpoint: Endpoint, { params, query }: AnyParts) {
  const filled = Object.entries(query ?? {}).filter(([, value]) => value !== "");
  return requestLine(endpoint, { params, query: Object.fromEntries(filled) });
}

/** Returns the URL for a link, or for `fetchApi`. */
export function apiUrl<E extends Endpoint>(endpoint: E, ...parts: Rest<Parts<E>>): string;
export function apiUrl(endpoint: Endpoint, parts: AnyParts = {}): string {
  return lineOf(endpoint, parts).path;
}

/** Returns the response whatever its status. Throws `ApiError` if none arrives. */
export async function fetchApi(
  url: string,
  init: Omit<RequestInit, "headers"> & Pick<SendOptions, "headers">,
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

/** Like `request`, for a caller whose own signature ties the parts to the endpoint. */
export async function requestAny(
  endpoint: Endpoint,
  { body, isForm, headers, signal, ...parts }: AnyParts & SendOptions = {},
): Promise<Response> {
  const { method, path } = lineOf(endpoint, parts);
  const isJson = body !== undefined && !isForm;
  const response = await fetchApi(path, {
    method,
    signal,
    body: isForm ? new URLSearchParams(Object.entries(body ?? {})) : JSON.stringify(body),
    headers: { ...(isJson ? { "Content-Type": "application/json" } : {}), ...headers },
  });
  if (response.ok) return response;
  const failure = (await response.json().catch(() => null)) as Partial<ApiErrors> | null;
  throw new ApiError(
    response.status,
    failure?.errors?.[0]?.message ?? `HTTP ${response.status}`,
    failure,
    response.headers,
  );
}

/** Returns the whole response, for its headers or a body that is not JSON. Throws as `send` does. */
export function request<E extends Endpoint>(
  endpoint: E,
  ...options: Rest<Parts<E> & SendOptions>
): Promise<JsonResponse<ReplyOf<E>>>;
export function request(endpoint: Endpoint, options?: AnyParts & SendOptions): Promise<Response> {
  return requestAny(endpoint, options);
}

/** Returns the reply, or undefined if it has none. Throws `ApiError` unless the status is 2xx. */
export function send<E extends Endpoint>(
  endpoint: E,
  ...options: Rest<Parts<E> & SendOptions>
): Promise<ReplyOf<E>>;
export async function send(endpoint: Endpoint, options?: AnyParts & SendOptions): Promise<unknown> {
  const response = await requestAny(endpoint, options);
  const text = await response.text();
  const isJson =
    endpoint.startsWith("GET ") || response.headers.get("Content-Type")?.includes("json");
  return isJson && text !== "" ? JSON.parse(text) : undefined;
}
