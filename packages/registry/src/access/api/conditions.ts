// Conditional requests (RFC 9110, section 13.1.1). The GET route of a record returns an ETag, and a route
// that changes or runs the record compares If-Match with it inside its transaction (ADR 0080).

import { createHash } from "node:crypto";
import { assert } from "@sampan/env";
import { isObject } from "@sampan/env/parse";
import type { Outcome, Reader, Store, Transaction } from "@sampan/kv/txn";
import { contentOf, findProjectById, withSnapshot } from "../../base/index.ts";
import { viaRoute } from "./audit-state.ts";
import { failed, withCode } from "./failure.ts";
import type { AnyReply, Route, RouteCall } from "./route.ts";
import { isSearch } from "./router.ts";

const tagChars = 32;
/** Ignores what a compressing proxy adds to an ETag, such as `W/` or `-gzip`. */
const tagPattern = new RegExp(`(?<=")[0-9a-f]{${tagChars}}`, "g");

/** Returns the GET route whose ETag is the route's condition, or null if it takes no condition. */
export function recordRouteOf(route: Route, routes: readonly Route[]): Route | null {
  const reads = routes.filter(({ method }) => method === "GET");
  if (route.record) {
    const { operation } = route.record;
    const named = reads.find((each) => each.operation === operation);
    assert(named !== undefined, `${operation} is not a GET route`);
    return named;
  }
  const hasState = typeof route.audit === "object" && route.audit !== null;
  if (route.record === null || !hasState || !/^(?:PUT|PATCH|DELETE)$/.test(route.method))
    return null;
  const at = (path: string) => reads.find((each) => each.path === path);
  return at(route.path) ?? at(route.path.replace(/\/[^/]*$/, "")) ?? null;
}

/** Returns the routes, with ETags on those that show a record, and If-Match on those that change one. */
export function withConditions(routes: readonly Route[]): Route[] {
  const records = new Map(routes.map((route) => [route, recordRouteOf(route, routes)]));
  const shown = new Set(records.values());
  return routes.map((route): Route => {
    if (shown.has(route)) {
      return {
        ...route,
        handle: async (context, request) => {
          const reply = await route.handle(context, request);
          return isSearch(request.query) ? reply : withETag(route, reply);
        },
      };
    }
    if (route.method === "GET" || route.method === "HEAD") return route;
    const record = records.get(route) ?? null;
    return {
      ...route,
      handle: async (context, request) => {
        if (request.headers["if-match"] === undefined) return route.handle(context, request);
        if (record !== null) return handleIfMatch({ context, request, route, routes }, record);
        return failed("bad-request", `${route.operation} does not support the header If-Match`);
      },
    };
  });
}

function withETag(route: Route, reply: AnyReply): AnyReply {
  const { status, headers, body } = reply;
  const total = headers?.["X-Total-Count"];
  const isPart = Array.isArray(body) && total !== undefined && Number(total) !== body.length;
  if (status !== 200 || isPart) return reply;
  // The ETag leaves out the status, so a cache must not use it to validate the body.
  const added = { ETag: `"${tagOf(route, body)}"`, "Cache-Control": "no-store" };
  return { ...reply, headers: { ...headers, ...added } };
}

function tagOf({ etag }: Route, shown: unknown): string {
  const fields = etag?.fields;
  const covered = (item: unknown): unknown =>
    fields && isObject(item) ? Object.fromEntries(fields.map((name) => [name, item[name]])) : item;
  const content = contentOf(Array.isArray(shown) ? shown.map(covered) : covered(shown));
  return createHash("sha256").update(JSON.stringify(content)).digest("hex").slice(0, tagChars);
}

class RecordChangedError extends Error {}

async function handleIfMatch(call: RouteCall, record: Route): Promise<AnyReply> {
  const { context, request, route } = call;
  const header = request.headers["if-match"]?.trim() ?? "";
  // The handler itself refuses a record that does not exist.
  if (header === "*") return route.handle(context, request);
  const tags: readonly string[] = header.match(tagPattern) ?? [];
  const readTag = async (reader: Reader) => tagOf(record, await readRecord(reader, call, record));
  const isEdit = route.method === "PUT" || route.method === "PATCH";
  const { store, hasChecked } = conditionalStore(context.store, { tags, readTag, isEdit });
  const auth = { ...context.auth, ...context.auth.withStore?.(store) };
  try {
    const reply = await route.handle({ ...context, store, auth }, request);
    // A handler that finds nothing to do may run no transaction.
    if (reply.status >= 300 || hasChecked()) return reply;
    if (tags.includes(await withSnapshot(context.store, readTag))) return reply;
  } catch (error) {
    if (!(error instanceof RecordChangedError)) throw error;
  }
  const message = "the record has changed since it was read; read it again, then repeat the change";
  return withCode("record-changed", failed("precondition", message));
}

/** Returns what the GET route would show at the reader's timestamp, or null if there is no record. */
async function readRecord(reader: Reader, call: RouteCall, record: Route): Promise<unknown> {
  const { request, route } = call;
  // The request's project was read before the transaction.
  const project = request.project && (await findProjectById(reader, request.project.id));
  if (request.project !== null && project === null) return null;
  const params = route.record?.paramsOf?.(request) ?? request.params;
  const read = record.etag?.state ?? viaRoute(record.operation);
  return read(reader, { ...call, request: { ...request, project, params } });
}

interface Condition {
  readonly tags: readonly string[];
  readonly readTag: (reader: Reader) => Promise<string>;
  /** An edit may first commit something else, such as the key that seals its secret. */
  readonly isEdit: boolean;
}

/**
 * Fails each transaction in whose snapshot the record has another ETag, until one has made the change. A
 * later write to the record conflicts with the transaction, which is then retried and checked again.
 */
function conditionalStore(
  inner: Store,
  { tags, readTag, isEdit }: Condition,
): { readonly store: Store; hasChecked(): boolean } {
  let state: "unchecked" | "checked" | "undetermined" | "applied" = "unchecked";

  async function transact<T>(body: (transaction: Transaction) => Promise<T>): Promise<Outcome<T>> {
    if (state === "applied") return inner.transact(body);
    let isTheChange = false;
    const checked = async (transaction: Transaction): Promise<T> => {
      // The body comes first, because a pessimistic lock must precede any read.
      const value = await body(transaction);
      const snapshot = await inner.snapshot(transaction.startTs);
      const before = await readTag(snapshot).finally(() => snapshot.release());
      if (!tags.includes(before)) throw new RecordChangedError();
      isTheChange = !isEdit || (await readTag(transaction)) !== before;
      return value;
    };
    const outcome = await inner.transact(checked).catch((error: unknown): Outcome<T> => {
      // The change that the check has found may be this request's own.
      if (error instanceof RecordChangedError && state === "undetermined")
        return { type: "undetermined" };
      throw error;
    });
    if (outcome.type === "undetermined") state = "undetermined";
    if (outcome.type === "committed")
      state = isTheChange && outcome.commitTs !== null ? "applied" : "checked";
    return outcome;
  }

  const store: Store = {
    // A registry's store also carries its epochs and master keys.
    ...inner,
    snapshot: (at, options) => inner.snapshot(at, options),
    outlive: () => inner.outlive(),
    close: () => inner.close(),
    transact,
  };
  return { store, hasChecked: () => state !== "unchecked" };
}
