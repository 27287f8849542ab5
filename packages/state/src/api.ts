// The management API of a Sampan or a Harbor, as this package calls it.

import { forEachConcurrently } from "@sampan/env/async";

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
  send(method: Method, path: string, body?: unknown): Promise<ApiResponse>;
}

/** Harbor's maximum. */
const pageSize = 100;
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

/** Throws `ApiError` unless the status is 2xx. */
export async function call(
  api: Api,
  method: Method,
  path: string,
  body?: unknown,
): Promise<ApiResponse> {
  const response = await api.send(method, path, body);
  if (response.status >= 200 && response.status < 300) return response;
  throw new ApiError(`${method} ${api.url}/api/v2.0${path}`, response);
}

export async function get<Body>(api: Api, path: string): Promise<Body> {
  return (await call(api, "GET", path)).body as Body;
}

/** Returns null if the object does not exist. */
export async function find<Body>(api: Api, path: string): Promise<Body | null> {
  try {
    return await get<Body>(api, path);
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

/** Yields the items of a paged list. `path` may have a query, also with a page size. */
export async function* items<Item>(api: Api, path: string): AsyncGenerator<Item> {
  const first = /[?&]page_size=/.test(path)
    ? path
    : `${path}${path.includes("?") ? "&" : "?"}page_size=${pageSize}`;
  for (let page = 1; page <= pagesMax; page += 1) {
    const response = await call(api, "GET", `${first}&page=${page}`);
    yield* itemsIn<Item>(response, api, path);
    if (!response.headers.get("link")?.includes('rel="next"')) return;
  }
  throw new Error(`the list ${api.url}/api/v2.0${path} has more than ${pagesMax} pages`);
}

export async function list<Item>(api: Api, path: string): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items<Item>(api, path)) all.push(item);
  return all;
}

/** Returns no items if the server lacks the route, as Harbor lacks Sampan's extensions. */
export async function listIfSupported<Item>(api: Api, path: string): Promise<Item[]> {
  try {
    return await list<Item>(api, path);
  } catch (error) {
    // An earlier release answers 405 if it has the path only for other methods.
    if (error instanceof ApiError && [404, 405].includes(error.status)) return [];
    throw error;
  }
}

export const isForbidden = (error: unknown) => error instanceof ApiError && error.status === 403;

const requestsAtOnce = 4;

/** Like `map`, with a few calls in flight. */
export async function mapConcurrently<Item, Value>(
  all: readonly Item[],
  read: (item: Item) => Promise<Value>,
): Promise<Value[]> {
  const values: Value[] = [];
  await forEachConcurrently(all, requestsAtOnce, async (item, index) => {
    values[index] = await read(item);
  });
  return values;
}
