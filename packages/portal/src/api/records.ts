// Changes, deletes and runs records that another user may have changed since the page showed them
// (ADR 0080). Each function reads the record again, stops if it differs from what the user has seen, and
// otherwise sends its request with the record's ETag.

import type { BodyOf, Endpoint, ParamsOf, ReadEndpoint, ReplyOf } from "@sampan/registry/api";
import { contentOf, unknownETag } from "@sampan/registry/schema";
import { ApiError, RecordChangedError, requestAny } from "./client.ts";
import { describeDifference, type LabelOf } from "./difference-text.ts";
import { differencesOf } from "./differences.ts";
import { type Fields, isFields, merge, touchedFields } from "./merge.ts";
import { recordText } from "./messages.ts";
import { keyOf, type Page, queryClient } from "./queries.ts";
import { reported } from "./reported.ts";

/** The record may change between the read and the write. After this many attempts, the error is shown. */
const attemptsMax = 4;
/** Further changes are only counted. */
const changesMax = 20;

const secretField =
  /"(?:secret|auth_header|access_secret|access_credential|client_key)":"[^"]|"auth_info":\{"/;

export type Condition = Readonly<Record<string, string>>;

export interface Seen<Whole, Part> {
  /** What the user has seen of the record. */
  readonly shown: Part;
  /** Returns that part of the record, or undefined if it is gone. The default is the whole record. */
  readonly part?: (record: Whole) => Part | undefined | Promise<Part>;
  readonly labelOf?: LabelOf;
  /** True if the user has typed something, which the page keeps. */
  readonly isEdit?: boolean;
}

interface At<E extends Endpoint> {
  readonly params?: ParamsOf<E>;
  readonly query?: object;
}

/** Calls `write`, which must send the headers. Throws `RecordChangedError` if the record has changed. */
export async function ifUnchanged<E extends ReadEndpoint, Output, Part = ReplyOf<E>>(
  endpoint: E,
  seen: At<E> & Seen<ReplyOf<E>, Part>,
  write: (headers: Condition, current: Part, record: ReplyOf<E>) => Promise<Output>,
): Promise<Output> {
  const { shown, part = (record) => record as Part } = seen;
  const key = `${pathOf(endpoint, seen)} ${JSON.stringify(contentOf(shown))}`;
  let lastETag = unknownETag;
  for (let attempt = 1; ; attempt++) {
    const { record, headers } = await read(endpoint, seen, lastETag);
    const current = await part(record);
    if (current === undefined) throw new Error(recordText("gone"));
    const differences = differencesOf(reported.has(key) ? reported.get(key) : shown, current);
    if (differences.length > 0) {
      reported.set(key, current);
      const changes = differences
        .slice(0, changesMax)
        .map((each) => describeDifference(each, seen.labelOf));
      const number = differences.length - changes.length;
      if (number > 0) changes.push({ label: "…", text: recordText("more", { number }) });
      const hint = recordText(seen.isEdit ? "editHint" : "confirmHint");
      throw new RecordChangedError(recordText("changed"), changes, hint);
    }
    try {
      const output = await write(headers, current, record);
      reported.delete(key);
      return output;
    } catch (error) {
      const isRace = error instanceof ApiError && error.code === "record-changed";
      if (!isRace || attempt === attemptsMax) throw error;
      lastETag = error.headers.get("ETag") ?? unknownETag;
    }
  }
}

const pathOf = (endpoint: Endpoint, { params }: { readonly params?: object }): string =>
  (keyOf as (endpoint: Endpoint, params?: object) => string)(endpoint, params);

/** `lastETag` is from the last refusal, which is how a role that may not read the record gets one. */
async function read<E extends ReadEndpoint>(
  endpoint: E,
  { params, query }: At<E>,
  lastETag: string,
): Promise<{ readonly record: ReplyOf<E>; readonly headers: Condition }> {
  try {
    const response = await requestAny(endpoint, { params, query });
    const etag = response.headers.get("ETag");
    // A schedule that is not set has an empty body.
    const record = JSON.parse((await response.text()) || "null");
    return { record, headers: etag === null ? {} : { "If-Match": etag } };
  } catch (error) {
    // A role may list and change records without the permission to read one, and a damaged record
    // must still be replaceable.
    if (!(error instanceof ApiError && [403, 500].includes(error.status))) throw error;
    const record = await readFromList(pathOf(endpoint, { params }));
    if (record === undefined) throw error;
    const headers: Condition = error.status === 403 ? { "If-Match": lastETag } : {};
    return { record: record as ReplyOf<E>, headers };
  }
}

/** Reloads the list on the page, and returns its row for the path. */
async function readFromList(path: string): Promise<Fields | undefined> {
  const slash = path.lastIndexOf("/");
  const list = { queryKey: [path.slice(0, slash), "page"], type: "active" } as const;
  await queryClient.refetchQueries(list, { throwOnError: true });
  const rows = queryClient
    .getQueriesData<Page<Fields>>(list)
    .flatMap(([, page]) => page?.rows ?? []);
  const id = decodeURIComponent(path.slice(slash + 1));
  const rowWith = (field: string) => rows.find((row) => String(row[field]) === id);
  const project = /^\/projects\/([^/]+)\/repositories\//.exec(path)?.[1];
  if (project) return rows.find(({ name }) => name === `${project}/${decodeURIComponent(id)}`);
  return path.includes("/preheat/") ? rowWith("name") : (rowWith("id") ?? rowWith("uuid"));
}

/** The endpoints that change the record which a GET on the same path returns. */
type Changing<Method extends string> = Endpoint &
  (ReadEndpoint extends infer E
    ? E extends `GET ${infer Path}`
      ? `${Method} ${Path}`
      : never
    : never);
type RecordAt<E> = E extends `${string} ${infer Path}` ? ReplyOf<`GET ${Path}` & Endpoint> : never;

/** Like `ifUnchanged`, for a request to the record's own path. */
function sendIfUnchanged<Part>(
  endpoint: Endpoint,
  seen: { readonly params?: object } & Seen<never, Part>,
  bodyOf: (current: Part, record: never) => unknown,
): Promise<unknown> {
  const { params } = seen;
  const reading = endpoint.replace(/^\w+/, "GET") as ReadEndpoint;
  return ifUnchanged(reading, seen as Seen<unknown, Part>, (headers, current, record) =>
    requestAny(endpoint, { params, headers, body: bodyOf(current, record as never) }),
  );
}

export function deleteRecord<E extends Changing<"DELETE">>(
  endpoint: E,
  seen: { readonly params: ParamsOf<E>; readonly shown: RecordAt<E> },
): Promise<unknown> {
  return sendIfUnchanged(endpoint, seen, () => undefined);
}

/** What a form would have sent when it opened, and what it would send now. */
export interface Edit<Shown, Body> {
  readonly shown: Shown;
  readonly before: Body;
  readonly after: Body;
}

/** Replaces the record with its current version and the user's changes. */
export function saveRecord<E extends Changing<"PUT">>(
  endpoint: E,
  edit: Edit<Partial<RecordAt<E>> | null | undefined, Partial<BodyOf<E>>> & {
    readonly params?: ParamsOf<E>;
    /** Returns the request that changes nothing, if that is not the record itself. */
    readonly bodyOf?: (record: RecordAt<E>) => object;
  },
): Promise<unknown> {
  const { params, before, after, bodyOf = (record) => record as object } = edit;
  // The API shows no secret, so only the time tells that the user would replace another user's.
  const hasSecret = secretField.test(JSON.stringify(touchedFields(before, after)));
  const part = (record: unknown): unknown =>
    hasSecret && isFields(record) ? { ...record, secret_saved_at: record["update_time"] } : record;
  const shown = bodyOf(edit.shown as RecordAt<E>);
  const seen = { params, shown: part(edit.shown), part, isEdit: true };
  return sendIfUnchanged(endpoint, seen, (_, record) =>
    merge({ before, after, shown, current: bodyOf(record) }),
  );
}

/** Turning something off is safe whatever it has become, so only turning it on needs an unchanged record. */
export function switchRecord<E extends Changing<"PUT">>(
  endpoint: E,
  seen: { readonly params: ParamsOf<E>; readonly shown: RecordAt<E> },
  { isOn, fields }: { readonly isOn: boolean; readonly fields: Partial<BodyOf<E>> },
): Promise<unknown> {
  const compared: Seen<never, unknown> = isOn ? seen : { shown: null, part: () => null };
  return sendIfUnchanged(endpoint, { ...seen, ...compared }, (_, record: object) => ({
    ...record,
    ...fields,
  }));
}

/** For a route that leaves the fields that a request omits. Only the fields of `body` are compared. */
export function saveFields<E extends Changing<"PUT">>(
  endpoint: E,
  change: Pick<Seen<unknown, unknown>, "labelOf" | "isEdit"> & {
    readonly params?: ParamsOf<E>;
    readonly shown: Partial<RecordAt<E>>;
    readonly body: BodyOf<E>;
  },
): Promise<unknown> {
  const part = (record: unknown) => fieldsLike(change.body, record);
  return sendIfUnchanged(
    endpoint,
    { isEdit: true, ...change, shown: part(change.shown), part },
    () => change.body,
  );
}

function fieldsLike(body: unknown, record: unknown): unknown {
  if (!isFields(body)) return record ?? null;
  const fields = isFields(record) ? record : {};
  return Object.fromEntries(
    Object.entries(body).map(([name, value]) => [name, fieldsLike(value, fields[name])]),
  );
}
