// Reads an object through its GET route inside the transaction that changes it, for the audit log and for
// If-Match.

import { assert } from "@sampan/env";
import { isObject, tryParseJsonObject } from "@sampan/env/parse";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import { allRepositories } from "../../base/index.ts";
import type { ReadState } from "./route.ts";

/** A change to an item after this page is logged without values. */
const wholeList = { page: 1, page_size: 1_000 };

/** Uses the handler of a GET route, which must do no IO but reads of `context.store`. */
export function viaRoute(operation: string): ReadState {
  return async (reader, { context, request, routes }) => {
    const route = routes.find((each) => each.operation === operation);
    assert(route?.method === "GET", `${operation} is not a GET route`);
    // The caller may be allowed to change an object, but not to read it.
    const id = request.identity.type === "user" ? request.identity.id : 0;
    const identity = { type: "user", name: "", id, admin: true } as const;
    const { status, body } = await route.handle(
      { ...context, store: { ...context.store, ...storeOver(reader) } },
      { ...request, identity, repositories: allRepositories, query: wholeList, reserve: () => {} },
    );
    if (status === 404) return null;
    if (status !== 200) throw new Error(`${operation} returned status ${status}`);
    return Buffer.isBuffer(body) ? JSON.parse(body.toString()) : body;
  };
}

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

function storeOver(reader: Reader | Snapshot): Store {
  const refuse = (): never => {
    throw new Error("the state of an object can use only the reads of a transaction");
  };
  const snapshot: Snapshot = {
    startTs: reader.startTs,
    get: (key) => reader.get(key),
    getMany: (keys) => reader.getMany(keys),
    scan: (range, options) => reader.scan(range, options),
    async scanLatin1(range, options) {
      const entries = await reader.scan(range, options);
      return {
        keys: entries.map(({ key }) => latin1(key)),
        values: entries.map(({ value }) => latin1(value)),
      };
    },
    scanJoined: refuse,
    count: "count" in reader ? (range, options) => reader.count(range, options) : refuse,
    release: () => {},
  };
  return { snapshot: async () => snapshot, transact: refuse, outlive: refuse, close: refuse };
}

/** Harbor's API has a schedule's parameters as JSON text. */
export function scheduleState(operation: string): ReadState {
  return async (reader, call) => {
    const shown = await viaRoute(operation)(reader, call);
    if (!isObject(shown)) return null;
    return {
      schedule: shown["schedule"],
      parameters: tryParseJsonObject(String(shown["job_parameters"])),
    };
  };
}
