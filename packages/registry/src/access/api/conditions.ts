// Conditional requests (RFC 9110, section 13.1.1). The GET route of a record returns an ETag, and a route
// that changes or runs the record compares If-Match with it inside its transaction (ADR 0080).

import { createHash } from "node:crypto";
import { assert } from "@sampan/env";
import { isObject } from "@sampan/env/parse";
import type { Outcome, Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import { contentOf, findProjectById, withSnapshot } from "../../base/index.ts";
import { viaRoute } from "./audit-state.ts";
import { failed, withCode } from "./failure.ts";
import type { AnyReply, ApiReply, Context, Route, RouteCall } from "./route.ts";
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

class RecordChangedError extends Error {
  readonly tag: string;

  constructor(tag: string) {
    super("the record has changed");
    this.tag = tag;
  }
}

const recordChanged = (message: string, headers?: Record<string, string>): ApiReply =>
  withCode("record-changed", failed("precondition", message, headers));

function handleIfMatch(call: RouteCall, record: Route): Promise<AnyReply> {
  const { context, request, route } = call;
  const header = request.headers["if-match"]?.trim() ?? "";
  // The handler itself refuses a record that does not exist.
  if (header === "*") return route.handle(context, request);
  const message = "the record has changed since it was read; read it again, then repeat the change";
  return handleIf(context, (checked) => route.handle(checked, request), {
    tags: header.match(tagPattern) ?? [],
    readTag: async (reader) => tagOf(record, await readRecord(reader, call, record)),
    isEdit: route.method === "PUT" || route.method === "PATCH",
    // A caller that may change the record but not read it has no other way to its ETag.
    refusal: (tag) => recordChanged(message, { ETag: `"${tag}"` }),
  });
}

interface ExpectedCount {
  /** The number that the client has shown. Without it, the deletion is unconditional. */
  readonly expected: number | undefined;
  /** What is counted, such as "artifacts". */
  readonly what: string;
  readonly count: (reader: Snapshot) => Promise<number>;
}

/** Runs a deletion whose first write is refused unless it finds the expected number of objects. */
export function deleteIfCount<Reply extends AnyReply>(
  context: Context,
  { expected, what, count }: ExpectedCount,
  remove: (context: Context) => Promise<Reply>,
): Promise<Reply | ApiReply> {
  if (expected === undefined) return remove(context);
  return handleIf(context, remove, {
    tags: [String(expected)],
    readTag: async (reader) => String(await count(reader as Snapshot)),
    isEdit: false,
    refusal: (found) =>
      recordChanged(`the number of ${what} is ${found}, not ${expected}, so nothing was deleted`),
  });
}

async function handleIf<Reply extends AnyReply>(
  context: Context,
  handle: (context: Context) => Promise<Reply>,
  condition: Condition,
): Promise<Reply | ApiReply> {
  const { tags, readTag, refusal } = condition;
  const { store, hasChecked } = conditionalStore(context.store, condition);
  const auth = { ...context.auth, ...context.auth.withStore?.(store) };
  try {
    const reply = await handle({ ...context, store, auth });
    // A handler that finds nothing to do may run no transaction.
    if (reply.status >= 300 || hasChecked()) return reply;
    const tag = await withSnapshot(context.store, readTag);
    return tags.includes(tag) ? reply : refusal(tag);
  } catch (error) {
    if (!(error instanceof RecordChangedError)) throw error;
    return refusal(error.tag);
  }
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
  /** The reader is a snapshot, except that an edit also reads its own transaction. */
  readonly readTag: (reader: Reader) => Promise<string>;
  /** Returns the response if the record has this other tag. */
  readonly refusal: (tag: string) => ApiReply;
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
      // The handler's own refusal comes first, so a caller without permission learns no ETag.
      isTheChange = false;
      if (isObject(value) && value["ok"] === false) return value;
      const snapshot = await inner.snapshot(transaction.startTs);
      const before = await readTag(snapshot).finally(() => snapshot.release());
      if (!tags.includes(before)) throw new RecordChangedError(before);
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
