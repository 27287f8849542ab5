// The management API of a Sampan or a Harbor, as this package calls it.
//
// The types are those of this release's routes. Harbor and earlier releases can omit a field or add one, so
// a reader must not count on a field only because its type has it.

import { forEachConcurrently, Semaphore } from "@sampan/env/async";
import {
  type AnyParts,
  type Endpoint,
  type ItemOf,
  type ReplyOf,
  type RequestOf,
  type Rest,
  requestLine,
} from "@sampan/registry/api";
import { apiBase } from "@sampan/registry/schema";

export type Method = "DELETE" | "GET" | "HEAD" | "PATCH" | "POST" | "PUT";

export interface ApiResponse {
  readonly status: number;
  readonly headers: Pick<Headers, "get">;
  /** The parsed body, or null if it is not JSON. */
  readonly body: unknown;
  readonly text: string;
}

/** An authenticated connection. A project in a path is always a name, even if it is numeric. */
export interface Api {
  /** The server's origin. */
  readonly url: string;
  /** `path` is relative to /api/v2.0. Returns a response of any status, and throws if none arrives. */
  send(method: Method, path: string, body?: unknown, ifMatch?: string): Promise<ApiResponse>;
}

/** Harbor's maximum. */
export const pageSize = 100;
const pagesMax = 100_000;
const reasonCharsMax = 500;

/** The server has responded with an error. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  readonly status: number;
  /** The server's own message. */
  readonly reason: string;

  constructor(request: string, { status, body, text }: ApiResponse) {
    const message = (body as { errors?: { message?: unknown }[] } | null)?.errors?.[0]?.message;
    const reason = (typeof message === "string" ? message : text).trim().slice(0, reasonCharsMax);
    super(`${request} returned ${status}: ${reason}`);
    this.status = status;
    this.reason = reason;
  }
}

export type Parts<E extends Endpoint> = Rest<RequestOf<E>>;

type ResponseWith<Body> = Omit<ApiResponse, "body"> & { readonly body: Body };

/** Returns the method and the path as `Api.send` takes them. */
export function lineOf(endpoint: Endpoint, parts: AnyParts = {}): { method: Method; path: string } {
  const { method, path } = requestLine(endpoint, parts);
  return { method, path: path.slice(apiBase.length) };
}

/** Returns a response of any status. The body of an error has none of the reply's fields. */
export function trySend<E extends Endpoint>(
  api: Api,
  endpoint: E,
  ...parts: Parts<E>
): Promise<ResponseWith<Partial<ReplyOf<E>> | null>>;
export async function trySend(
  api: Api,
  endpoint: Endpoint,
  parts?: AnyParts,
): Promise<ApiResponse> {
  const { method, path } = lineOf(endpoint, parts);
  return api.send(method, path, parts?.body);
}

/** Like `send`, but returns the whole response. */
export function call<E extends Endpoint>(
  api: Api,
  endpoint: E,
  ...parts: Parts<E>
): Promise<ResponseWith<ReplyOf<E>>>;
export async function call(api: Api, endpoint: Endpoint, parts?: AnyParts): Promise<ApiResponse> {
  const { method, path } = lineOf(endpoint, parts);
  return callPath(api, method, path, parts?.body);
}

/** Returns the reply. Throws `ApiError` unless the status is 2xx. */
export async function send<E extends Endpoint>(
  api: Api,
  endpoint: E,
  ...parts: Parts<E>
): Promise<ReplyOf<E>> {
  return (await call(api, endpoint, ...parts)).body;
}

/** Like `call`, without the types of a route. */
export async function callPath(
  api: Api,
  method: Method,
  path: string,
  body?: unknown,
): Promise<ApiResponse> {
  const response = await api.send(method, path, body);
  if (response.status >= 200 && response.status < 300) return response;
  throw new ApiError(`${method} ${api.url}/api/v2.0${path}`, response);
}

/** Returns null if the object does not exist. */
export async function orNull<Reply>(reply: Promise<Reply>): Promise<Reply | null> {
  try {
    return await reply;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  }
}

/** Throws if the response is not a list. Harbor encodes some empty lists as null. */
export function itemsIn<Item>({ body, text }: ApiResponse, api: Api, path: string): Item[] {
  if (Array.isArray(body)) return body;
  if (text.trim() === "null") return [];
  throw new Error(`${api.url}/api/v2.0${path} is not a list`);
}

/** Yields the items of a paged list. The query may have a page size. */
export function items<E extends Endpoint>(
  api: Api,
  endpoint: E,
  ...parts: Parts<E>
): AsyncGenerator<ItemOf<E>>;
export async function* items(
  api: Api,
  endpoint: Endpoint,
  parts?: AnyParts,
): AsyncGenerator<unknown> {
  const { path } = lineOf(endpoint, parts);
  const first = /[?&]page_size=/.test(path)
    ? path
    : `${path}${path.includes("?") ? "&" : "?"}page_size=${pageSize}`;
  for (let page = 1; page <= pagesMax; page += 1) {
    const response = await callPath(api, "GET", `${first}&page=${page}`);
    yield* itemsIn(response, api, path);
    if (!response.headers.get("link")?.includes('rel="next"')) return;
  }
  throw new Error(`the list ${api.url}/api/v2.0${path} has more than ${pagesMax} pages`);
}

export async function list<E extends Endpoint>(
  api: Api,
  endpoint: E,
  ...parts: Parts<E>
): Promise<ItemOf<E>[]> {
  return await Array.fromAsync(items(api, endpoint, ...parts));
}

/** Returns no items if the server lacks the route, as Harbor lacks Sampan's extensions. */
export async function listIfSupported<E extends Endpoint>(
  api: Api,
  endpoint: E,
  ...parts: Parts<E>
): Promise<ItemOf<E>[]> {
  try {
    return await list(api, endpoint, ...parts);
  } catch (error) {
    // The status is 405 if the server has the path only for other methods.
    if (error instanceof ApiError && [404, 405].includes(error.status)) return [];
    throw error;
  }
}

export const isForbidden = (error: unknown) => error instanceof ApiError && error.status === 403;

export const usualRequestsMax = 4;

/** Makes requests wait while `requestsMax` others are in flight. */
export function withRequestLimit(api: Api, requestsMax: number): Api {
  const slots = new Semaphore(requestsMax);
  return { url: api.url, send: (...request) => slots.run(1, () => api.send(...request)) };
}

/** Like `map`, with up to `limit` calls in flight. */
export async function mapConcurrently<Item, Value>(
  all: readonly Item[],
  read: (item: Item) => Promise<Value>,
  limit = usualRequestsMax,
): Promise<Value[]> {
  const values: Value[] = [];
  await forEachConcurrently(all, limit, async (item, index) => {
    values[index] = await read(item);
  });
  return values;
}
