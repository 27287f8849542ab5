// Keeps the writes of a plan from undoing a change that was made after the plan read the server (ADR 0080).
//
// Each write first gets its record's ETag, then compares the object with what the plan has read, and sends
// the ETag. The plan cannot keep ETags itself: it reads lists, and its own writes change shared records.

import { isObject } from "@sampan/env/parse";
import { contentOf, unknownETag } from "@sampan/registry/api";
import { type Api, type ApiResponse, send } from "./api.ts";
import type { Change } from "./change.ts";
import { maskedText } from "./document/secret.ts";
import { subjectOf, valueAt } from "./entries.ts";
import type { StoredObject } from "./inventory.ts";
import { projectAllowlist } from "./kinds/allowlists.ts";
import { following } from "./kinds/following.ts";
import { type Kind, Refusal, type Scope, type Stored } from "./kinds/kind.ts";
import { project, projectMetadata, quota } from "./kinds/projects.ts";
import { robot } from "./kinds/robots.ts";
import { defaultScanner, projectScanner, scanner } from "./kinds/scanners.ts";
import { settings } from "./kinds/settings.ts";
import { projectSigner, projectWithdrawnTrust, signer, withdrawnTrust } from "./kinds/signers.ts";

/** The record may change between the read and the write. After this many attempts, the refusal stands. */
const attemptsMax = 4;

/** The items of these lists have no ETag of their own. */
const listPattern =
  /^(\/(?:system|\w+\/[^/]+)\/(?:immutabletagrules|workload-identities|signers))\/[^/]+$/;

const ofKind =
  (...all: readonly Kind[]) =>
  (change: Change): boolean =>
    all.some(({ name }) => name === change.kind);

/** For each kind, the plan's own changes after which its objects can look different. */
const sideEffects = new Map<Kind, (earlier: Change) => boolean>([
  [quota, (it) => it.kind === settings.name && it.fields.includes("storage_per_project")],
  [projectScanner, ofKind(scanner, defaultScanner)],
  [withdrawnTrust, ofKind(signer)],
  [projectWithdrawnTrust, ofKind(projectSigner)],
  [
    following,
    ofKind(project, projectMetadata, projectAllowlist, projectSigner, projectWithdrawnTrust),
  ],
  [robot, (it) => it.kind === project.name && it.action === "delete"],
]);

/** The objects of one kind and parent. */
interface View {
  readonly objects: ReadonlyMap<string, Stored>;
  /** The content of each record or row that they came from. */
  readonly sources: ReadonlySet<string>;
}

interface RecordRead {
  readonly path: string;
  readonly response: ApiResponse;
}

export type Conditions = ReturnType<typeof createConditions>;

export function createConditions(basedOn: readonly StoredObject[]) {
  const planned = new Map(basedOn.map((each) => [subjectOf(each.kind, each.keys), each]));
  const views = new Map<string, View>();
  const created = new Set<string>();
  /** Each kind, alone or with a project's name, that the plan's own changes have affected. */
  const affected = new Set<string>();
  /** The fields of each object that the plan has written. */
  const written = new Map<string, ReadonlySet<string>>();

  /** Returns the API for the change's requests. Call it once for each change, in their order. */
  function apiFor(scope: Scope, kind: Kind, change: Change): Api {
    const { api } = scope;
    const subject = subjectOf(kind, change.keys);
    const isUnknown =
      created.has(subject) ||
      (kind.parent !== undefined &&
        created.has(subjectOf(kind.parent, change.keys.slice(0, -1)))) ||
      affected.has(kind.name) ||
      affected.has(`${kind.name} ${change.project}`);
    if (change.action === "create" && kind.key) created.add(subject);
    for (const [other, isCause] of sideEffects) {
      if (!isCause(change)) continue;
      affected.add(other.parent && change.project ? `${other.name} ${change.project}` : other.name);
    }
    if (isUnknown) return api;

    async function compare(record: RecordRead): Promise<void> {
      const now = await currentOf(scope, kind, change, record);
      const differing = differences(kind, planned.get(subject), now, change);
      const own = written.get(subject);
      const names = differing.filter(
        (name) => own === undefined || (name !== "" && !own.has(name)),
      );
      if (names.length === 0) return;
      const which = names.includes("") ? "" : ` (${names.join(", ")})`;
      throw new Refusal(`it was changed on the server after the plan was made${which}`);
    }

    /** What the kind has read since its last write. The next write's body may be built from it. */
    const reads = new Map<string, ApiResponse>();
    const sendIfUnchanged: Api["send"] = async (method, path, body) => {
      if (method === "GET") {
        const response = await api.send(method, path);
        reads.set(path, response);
        return response;
      }
      // The later requests of a creation concern the new object.
      const isNew = method === "POST" || (change.action === "create" && written.has(subject));
      const recordPath = isNew ? null : recordPathOf(path);
      const basis = reads.get(recordPath ?? "");
      reads.clear();
      if (recordPath === null) return api.send(method, path, body);
      let lastETag = unknownETag;
      for (let attempt = 1; ; attempt++) {
        const record = basis ?? (await api.send("GET", recordPath));
        // A caller that may not read the record gets its ETag from a refusal. Harbor has none.
        const etag = record.status === 403 ? lastETag : record.headers.get("etag");
        if (etag === null) return api.send(method, path, body);
        await compare({ path: recordPath, response: record });
        const response = await api.send(method, path, body, etag);
        const current = response.status === 412 ? response.headers.get("etag") : null;
        if (current === null || basis !== undefined || attempt === attemptsMax) return response;
        lastETag = current;
      }
    };
    return {
      url: api.url,
      async send(method, path, body) {
        const response = await sendIfUnchanged(method, path, body);
        if (method !== "GET" && response.status < 300)
          written.set(subject, new Set([...(written.get(subject) ?? []), ...change.fields]));
        return response;
      },
    };
  }

  /** Returns the object as of the record or later. A list is not read again while it has the same record. */
  async function currentOf(scope: Scope, kind: Kind, { keys }: Change, record: RecordRead) {
    const [list, key] = [subjectOf(kind, keys.slice(0, -1)), keys.at(-1) ?? ""];
    const known = views.get(list);
    if (known?.objects.has(key) && known.sources.has(textOf(record.response.body)))
      return known.objects.get(key);
    const view = await readView(scope, kind, key, record);
    if (kind.key) views.set(list, view);
    return view.objects.get(key);
  }

  return { apiFor };
}

const textOf = (record: unknown): string => JSON.stringify(contentOf(record));

async function readView(scope: Scope, kind: Kind, key: string, record: RecordRead): Promise<View> {
  const sources = new Set<string>();
  const api: Api = {
    url: scope.api.url,
    async send(method, path) {
      const response = path === record.path ? record.response : await scope.api.send(method, path);
      if (response.status === 200)
        for (const each of [response.body].flat()) sources.add(textOf(each));
      return response;
    },
  };
  const fresh: Scope = { ...scope, api, cached: (...request) => send(api, ...request) };
  const one = await kind.readOne?.(fresh, key);
  const objects = new Map<string, Stored>();
  // As in the plan, the first of two objects with the same key counts.
  for (const each of one ? [one] : await kind.read(fresh))
    objects.getOrInsert(kind.key?.(each.value, {}) ?? "", each);
  return { objects, sources };
}

/** Returns the fields that differ among those which the change replaces. "" stands for the whole object. */
function differences(
  kind: Kind,
  then: Stored | undefined,
  now: Stored | undefined,
  change: Change,
): string[] {
  const [before, after] = [then?.value, now?.value];
  if (!isObject(before) || !isObject(after))
    return maskedText(before) === maskedText(after) ? [] : [""];
  // A kind without `update` writes its whole value.
  const isPartial = kind.hasSeparateFields && kind.update !== undefined;
  const names = isPartial ? change.fields : Object.keys({ ...before, ...after });
  return names.filter(
    (name) => maskedText(valueAt(before, [name])) !== maskedText(valueAt(after, [name])),
  );
}

/** Returns the GET whose ETag a write takes, or null. docs/reference/management-api.md lists them. */
function recordPathOf(path: string): string | null {
  // These only add a name to a set, or remove one.
  if (path.includes("?")) return null;
  const list = listPattern.exec(path)?.[1];
  if (list !== undefined) return `${list}?page_size=-1`;
  return /^\/users\/\d+/.exec(path)?.[0] ?? path;
}
