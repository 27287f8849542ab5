// Sends requests to one server, and notes each response without what varies between runs.

import { waitFor } from "../../../harness/wait.ts";
import { createRegistryClient, type Login } from "../../replication/registry-client.ts";
import { apiOf, type Server, uniqueName } from "../servers.ts";

/** The responses by request. A repeated request has `#2`, `#3` and so on appended. */
export type Transcript = Record<string, object>;

interface Options {
  /** Notes only this field of each item of a list. */
  readonly pick?: string;
  /** Notes only the items whose JSON contains this, because Harbor may have others. */
  readonly having?: string;
  /** Notes the types of the values, and only the first item of each list. */
  readonly types?: true;
  /** Repeats the request until the response matches. */
  readonly until?: RegExp;
  /** Stores the ID of the created object, or of a list's first item, for later paths as `$NAME`. */
  readonly as?: string;
  readonly login?: Login | null;
}

const pollMs = 300;

export type Session = ReturnType<typeof createSession>;

/** In a request, `$p` is a name of this run, `$self` the server's URL, and `$stub` that of the stub. */
export function createSession(server: Server, stub: string) {
  const transcript: Transcript = {};
  const name = uniqueName("diff");
  const texts = { $p: name, $self: server.url, $stub: stub };
  const variables = new Map(Object.entries(texts));
  const expand = (text: string) => text.replace(/\$\w+/g, (word) => variables.get(word) ?? word);
  const contract = (text: string) =>
    Object.entries(texts).reduce((all, [word, value]) => all.replaceAll(value, word), text);

  /** `request` is `METHOD PATH`. Returns the ID that `as` would store. */
  async function send(request: string, body?: unknown, options: Options = {}): Promise<number> {
    const { login, until, having, pick } = options;
    const registry =
      login === undefined ? server.registry : createRegistryClient(server.url, login);
    const [method = "", path = ""] = expand(request).split(/ (.*)/);
    const sent: unknown = body && JSON.parse(expand(JSON.stringify(body)));
    const ask = () => apiOf({ ...server, registry }).send(method as "GET", path, sent as object);
    const response = await waitFor(`${request} to match ${until}`, ask, {
      until: ({ status, text }) => status !== 200 || (until?.test(text) ?? true),
      pollMs,
    });

    const { status, headers } = response;
    const location = headers.get("location");
    let shown = response.body;
    let id = location?.split("/").at(-1);
    if (Array.isArray(shown)) {
      const items = shown.filter((item) => JSON.stringify(item).includes(expand(having ?? "")));
      id = items[0]?.id;
      shown = pick === undefined ? items : items.map((item) => mask(item[pick], pick, false));
    }
    if (options.as !== undefined) variables.set(`$${options.as}`, String(id));
    const total = headers.get("x-total-count");
    const noted = {
      status,
      location: location?.replace("/api/v2.0", "").replace(/\/(\d+|[\da-f-]{36})(?=\/|$)/g, "/ID"),
      total: total === null ? undefined : having || options.types ? "number" : Number(total),
      links: having || options.types ? undefined : headers.get("link")?.match(/prev|next/g),
      ...(status >= 400
        ? { code: /"code":"(\w+)"/.exec(response.text)?.[1] }
        : { body: mask(shown, "", options.types === true) ?? undefined }),
    };
    let key = request;
    for (let count = 2; key in transcript; count++) key = `${request} #${count}`;
    transcript[key] = JSON.parse(contract(JSON.stringify(noted)));
    return Number(id);
  }

  const get = (path: string, options?: Options) => send(`GET ${path}`, undefined, options);

  return {
    name,
    server,
    transcript,
    send,
    get,
    /** Creates an object, reads it back and returns its ID. */
    async create(as: string, path: string, body: object): Promise<number> {
      const id = await send(`POST ${path}`, body, { as });
      await get(`${path}/$${as}`);
      return id;
    },
    /** Replaces an object and reads it back. */
    async update(path: string, body: object): Promise<void> {
      await send(`PUT ${path}`, body);
      await get(path);
    },
    /** Deletes an object, and then requests it again. */
    async remove(path: string): Promise<void> {
      await send(`DELETE ${path}`);
      await get(path);
      await send(`DELETE ${path}`);
    },
    /** Appends each of the space-separated queries to `path`, and notes one field of the items. */
    async queries(path: string, pick: string, queries: string): Promise<void> {
      for (const query of queries.split(/\s+/)) await get(path + query, { pick });
    },
  };
}

const varying = /(^|_)id$|^(uuid|secret|expires_at|creator_ref|ref|icon)$/;

/** Replaces IDs, secrets and times with their type. Values that mean "none" remain. */
function mask(value: unknown, key: string, isTypeOnly: boolean): unknown {
  if (value === null || value === undefined) return null;
  if (key === "job_parameters" && !isTypeOnly) return JSON.parse(String(value));
  if (Array.isArray(value)) {
    return (isTypeOnly ? value.slice(0, 1) : value).map((item) => mask(item, key, isTypeOnly));
  }
  if (typeof value === "object") {
    const fields = Object.entries(value).map(([name, it]) => [name, mask(it, name, isTypeOnly)]);
    return Object.fromEntries(fields);
  }
  if (/^2\d{3}-\d\d-\d\dT/.test(String(value))) return "time";
  if (String(value).startsWith("0001-01-01T")) return "zero time";
  const isVarying = varying.test(key) && !key.endsWith("role_id") && !(Number(value) <= 0);
  return isTypeOnly || isVarying ? typeof value : value;
}
