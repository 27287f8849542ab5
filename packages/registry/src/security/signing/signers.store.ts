// Stores the trusted signers of each project and of the whole system. A project trusts its own
// signers and the system's, unless the minimums overrule its own.
//
// The scope is the project's id, or 0 for the system. The revision has its own small record, so
// that checking whether a stored verdict is current does not read the certificates.
//
// A format is withdrawn when a scope loses its last signer of it. The scope then counts as having a
// signer that has signed nothing, so removing a signer never admits an image.

import { isDeepStrictEqual } from "node:util";
import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { SignatureFormat, Signer } from "@sampan/trust/model";
import {
  type CommitFailure,
  createOutbox,
  isEnforced,
  json,
  oneSnapshot,
  type ProjectName,
  projectIds,
  readMinimums,
  runTransaction,
  table,
  u32,
} from "../../base/index.ts";

const systemScope = 0;

/** Limits per project, and for the system. A signer that would exceed one is rejected. */
export const signersMax = 64;
export const signersBytesMax = 1024 * 1024;

export interface SignerRecord {
  readonly signer: Signer;
  readonly creator: string;
  readonly createdMs: number;
  /** The start timestamp of the creating transaction, by which a retry recognizes its own record. */
  readonly birthTs: string;
}

interface SignerList {
  readonly signers: readonly SignerRecord[];
  /** Absent means none. */
  readonly withdrawn?: readonly SignatureFormat[];
}

const scopeName = (scope: number) => (scope === systemScope ? "the system" : `project ${scope}`);

export const signerRevisions = table({
  prefix: ["signing", 8],
  key: u32,
  value: json<{ readonly revision: number }>(),
  name: (scope) => `the revision of the trusted signers of ${scopeName(scope)}`,
  // No stored verdict has so high a revision.
  repair: ({ nowMs }) => ({ revision: Math.floor(nowMs) }),
  deletedWith: { purgedProject: removeProjectSigners },
});

export const signerLists = table({
  prefix: ["signing", 9],
  key: u32,
  value: json<SignerList>(),
  name: (scope) => `the trusted signers of ${scopeName(scope)}`,
  // Without a list, any signature would be accepted.
  repair({ transaction, nowMs }, scope) {
    signerRevisions.put(transaction, scope, { revision: Math.floor(nowMs) });
    return listOf([], ["cosign", "notation"]);
  },
});

async function readList(reader: Reader, projectId: number | null): Promise<SignerList> {
  return (
    (await signerLists.get(reader, projectId ?? systemScope)) ?? { signers: [], withdrawn: [] }
  );
}

export const formatOf = ({ type }: Signer): SignatureFormat =>
  type === "certificate" ? "notation" : "cosign";

function verifiedFormats({ signers, withdrawn = [] }: SignerList): SignatureFormat[] {
  return [...signers.map(({ signer }) => formatOf(signer)), ...withdrawn];
}

/** Returns a list in which each of `formats` is withdrawn, unless it has a signer. */
function listOf(
  signers: readonly SignerRecord[],
  formats: readonly SignatureFormat[] = [],
): SignerList {
  const covered = verifiedFormats({ signers });
  return {
    signers,
    withdrawn: [...new Set(formats)].filter((each) => !covered.includes(each)).sort(),
  };
}

/** Returns a text that changes whenever the project's or the system's signers change. */
export async function readSignersRevision(reader: Reader, projectId: number): Promise<string> {
  const values = await signerRevisions.getMany(reader, [projectId, systemScope]);
  return [projectId, ...values.map((value) => value?.revision ?? 0)].join(".");
}

export interface EffectiveSigners {
  /** It changes whenever `signers` does. */
  readonly revision: string;
  /** The project's signers, then the system's. */
  readonly signers: readonly Signer[];
  /** True if there is no signer and no withdrawn format. A signature then only has to be present. */
  readonly acceptsAny: boolean;
}

export async function readEffectiveSigners(
  reader: Reader,
  projectId: number,
): Promise<EffectiveSigners> {
  const [revision, ownList, system] = await Promise.all([
    readSignersRevision(reader, projectId),
    readList(reader, projectId),
    readList(reader, null),
  ]);
  const own = ownList.signers;
  const isOverruled = own.length === 0 ? () => false : await readOverruled(reader);
  const overruled = own.flatMap(({ signer }, index) => (isOverruled(signer) ? [index] : []));
  const records = [...own.filter(({ signer }) => !isOverruled(signer)), ...system.signers];
  // A verdict that was reached without the withdrawn formats must not count as current.
  const withdrawn = [ownList, system].flatMap((list) => list.withdrawn ?? []);
  return {
    revision: [revision, ...overruled, ...withdrawn].join("-"),
    signers: records.map(({ signer }) => signer),
    acceptsAny: [ownList, system].flatMap(verifiedFormats).length === 0,
  };
}

/**
 * Returns a predicate for the signers that a project cannot trust, because the minimums require their
 * format. They count if the system has no signer of that format and has not withdrawn it.
 */
export async function readOverruled(reader: Reader): Promise<(signer: Signer) => boolean> {
  const [minimums, system] = await Promise.all([readMinimums(reader), readList(reader, null)]);
  const settings = { cosign: "enable_content_trust_cosign", notation: "enable_content_trust" };
  const reserved = verifiedFormats(system).filter((format) =>
    isEnforced(minimums, settings[format]),
  );
  return (signer) => reserved.includes(formatOf(signer));
}

/** Returns the signers of one project, or the system's if `projectId` is null, oldest first. */
export async function listSigners(
  reader: Reader,
  projectId: number | null,
): Promise<readonly SignerRecord[]> {
  return (await readList(reader, projectId)).signers;
}

export async function listWithdrawn(
  reader: Reader,
  projectId: number | null,
): Promise<readonly SignatureFormat[]> {
  return (await readList(reader, projectId)).withdrawn ?? [];
}

interface TrustedFormats {
  /** The formats that have a signer. */
  readonly signed: readonly SignatureFormat[];
  /** Those, and the withdrawn ones. */
  readonly verified: readonly SignatureFormat[];
}

/** Reads the formats of all scopes that have ever had a signer. The projects are keyed by ID. */
export async function readTrustedFormats(
  reader: Reader,
): Promise<{ system: TrustedFormats | undefined; projects: Map<number, TrustedFormats> }> {
  const scopes = new Map<number, TrustedFormats>();
  const range = signerLists.range();
  for await (const page of signerLists.pages(oneSnapshot(reader), range, { limit: 100 })) {
    for (const { id, value: list } of page) {
      const signed = verifiedFormats({ signers: list.signers });
      scopes.set(id, { signed, verified: verifiedFormats(list) });
    }
  }
  return { system: scopes.get(systemScope), projects: scopes };
}

export interface SignerChange {
  /** Null for the system. */
  readonly project: { readonly id: number; readonly name: ProjectName } | null;
  readonly actor: string;
  readonly nowMs: number;
}

export interface SignerFailure {
  readonly code: "project-unknown" | "signer-unknown" | "signer-exists" | "limit-exceeded";
}

export function addSigner(
  store: Store,
  change: SignerChange,
  signer: Signer,
): Promise<Result<SignerRecord, SignerFailure | CommitFailure>> {
  const { project } = change;
  return runTransaction<SignerRecord, SignerFailure>(store, async (transaction, attempt) => {
    if (!(await lockProject(transaction, change))) return err({ code: "project-unknown" });
    const { signers: records, withdrawn } = await readList(transaction, project?.id ?? null);
    const existing = records.find((record) => record.signer.name === signer.name);
    if (existing !== undefined) {
      const isOurs = attempt.isOurs(BigInt(existing.birthTs));
      return isOurs ? ok(existing) : err({ code: "signer-exists" });
    }
    const added: SignerRecord = {
      signer,
      creator: change.actor,
      createdMs: change.nowMs,
      birthTs: String(transaction.startTs),
    };
    const signers = [...records, added];
    const after = listOf(signers, withdrawn);
    if (signers.length > signersMax || signerLists.encode(after).length > signersBytesMax) {
      return err({ code: "limit-exceeded" });
    }
    await putSigners(transaction, change, after);
    audit(transaction, change, "create", signer.name);
    return ok(added);
  });
}

export function removeSigner(
  store: Store,
  change: SignerChange,
  name: string,
): Promise<Result<null, SignerFailure | CommitFailure>> {
  return runTransaction<null, SignerFailure>(store, async (transaction, attempt) => {
    const before = await readList(transaction, change.project?.id ?? null);
    const signers = before.signers.filter((record) => record.signer.name !== name);
    if (signers.length === before.signers.length) {
      return attempt.mayBeDone ? ok(null) : err({ code: "signer-unknown" });
    }
    const after = listOf(signers, verifiedFormats(before));
    await putSigners(transaction, change, after);
    audit(transaction, change, "delete", name);
    return ok(null);
  });
}

/**
 * Replaces a project's signers in the caller's transaction, and omits those beyond the limits. A list
 * that ends up empty accepts any signature only if `acceptsAny` is set.
 */
export async function replaceSigners(
  transaction: Transaction,
  change: SignerChange,
  wanted: { readonly signers: readonly Signer[]; readonly acceptsAny: boolean },
): Promise<void> {
  const before = await readList(transaction, change.project?.id ?? null);
  const added = { creator: change.actor, createdMs: change.nowMs };
  const records = wanted.signers.slice(0, signersMax).map(
    (signer): SignerRecord =>
      before.signers.find((record) => isDeepStrictEqual(record.signer, signer)) ?? {
        signer,
        ...added,
        birthTs: String(transaction.startTs),
      },
  );
  while (signerLists.encode(listOf(records)).length > signersBytesMax) records.pop();
  let formats = verifiedFormats(before);
  if (wanted.acceptsAny && wanted.signers.length === 0) formats = [];
  else if (formats.length + records.length === 0) formats = ["cosign", "notation"];
  const after = listOf(records, formats);
  const removed = before.signers.filter((record) => !records.includes(record));
  const created = records.filter((record) => !before.signers.includes(record));
  const withdrawn = after.withdrawn?.join() ?? "";
  const isSame = removed.length + created.length === 0;
  if (isSame && withdrawn === (before.withdrawn?.join() ?? "")) return;
  await putSigners(transaction, change, after);
  for (const { signer } of removed) audit(transaction, change, "delete", signer.name);
  for (const { signer } of created) audit(transaction, change, "create", signer.name);
  if (isSame) audit(transaction, change, "update", `withdrawn=${withdrawn || "none"}`);
}

/** Replaces the withdrawn formats. */
export function setWithdrawn(
  store: Store,
  change: SignerChange,
  formats: readonly SignatureFormat[],
): Promise<Result<null, SignerFailure | CommitFailure>> {
  const { project } = change;
  return runTransaction<null, SignerFailure>(store, async (transaction) => {
    if (!(await lockProject(transaction, change))) return err({ code: "project-unknown" });
    const before = await readList(transaction, project?.id ?? null);
    const after = { ...before, withdrawn: [...new Set(formats)].sort() };
    const text = after.withdrawn.join();
    if (text === before.withdrawn?.join()) return ok(null);
    await putSigners(transaction, change, after);
    audit(transaction, change, "update", `withdrawn=${text || "none"}`);
    return ok(null);
  });
}

/** Returns false if the project is gone. The lock conflicts with its deletion, which would leave keys. */
async function lockProject(transaction: Transaction, { project }: SignerChange): Promise<boolean> {
  if (project === null) return true;
  if (!(await projectIds.has(transaction, project.id))) return false;
  await transaction.lock([projectIds.key(project.id)]);
  return true;
}

async function putSigners(
  transaction: Transaction,
  { project }: SignerChange,
  list: SignerList,
): Promise<void> {
  const scope = project?.id ?? systemScope;
  const revision = ((await signerRevisions.get(transaction, scope))?.revision ?? 0) + 1;
  signerRevisions.put(transaction, scope, { revision });
  signerLists.put(transaction, scope, list);
}

function audit(
  transaction: Transaction,
  { project, actor, nowMs }: SignerChange,
  operation: "create" | "update" | "delete",
  name: string,
): void {
  createOutbox(transaction, { actor, occurredMs: nowMs }).add({
    type: "managed",
    resource: "trusted-signer",
    operation,
    name: project === null ? name : `${project.name}/${name}`,
    project: project?.name ?? null,
  });
}

async function removeProjectSigners(
  transaction: Transaction,
  project: { readonly id: number },
): Promise<void> {
  if (!(await signerRevisions.has(transaction, project.id))) return;
  signerRevisions.delete(transaction, project.id);
  signerLists.delete(transaction, project.id);
}
