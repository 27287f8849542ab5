// Stores the trusted signers of each project and of the whole system. A project trusts its own
// signers and the system's, unless the minimums overrule its own.
//
//   SV signing 8 scope:u32    revision of the scope's signers
//   SV signing 9 scope:u32    the signers, with their keys and certificates
//
// The scope is the project's id, or 0 for the system. The revision has its own small record, so
// that checking whether a stored verdict is current does not read the certificates.

import { err, ok, type Result } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Signer } from "@sampan/trust/model";
import type { ProjectName } from "../../core/project-name.ts";
import { createOutbox } from "../../events/outbox.ts";
import { u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix } from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { isEnforced } from "../../schema/system-policy.ts";
import { projectIdKey } from "../projects/project-keys.store.ts";
import { readMinimums } from "../system-policy/policy.store.ts";

const recordVersion = 1;
const systemScope = 0;

/** Limits per project, and for the system. A signer that would exceed one is rejected. */
export const signersMax = 64;
export const signersBytesMax = 1024 * 1024;

const revisionKey = (scope: number): Key => bytes(featurePrefix("signing", 8) + u32Segment(scope));
const signersKey = (scope: number): Key => bytes(featurePrefix("signing", 9) + u32Segment(scope));

export interface SignerRecord {
  readonly signer: Signer;
  readonly creator: string;
  readonly createdMs: number;
  /** The start timestamp of the creating transaction, by which a retry recognizes its own record. */
  readonly birthTs: string;
}

function decodeRevision(value: Uint8Array | null): number {
  return value === null ? 0 : decodeJson<{ revision: number }>(value, recordVersion).revision;
}

function decodeRecords(value: Uint8Array | null): readonly SignerRecord[] {
  return value === null
    ? []
    : decodeJson<{ signers: SignerRecord[] }>(value, recordVersion).signers;
}

/** Returns a text that changes whenever the project's or the system's signers change. */
export async function readSignersRevision(reader: Reader, projectId: number): Promise<string> {
  const values = await reader.getMany([revisionKey(projectId), revisionKey(systemScope)]);
  return [projectId, ...values.map(decodeRevision)].join(".");
}

export interface EffectiveSigners {
  /** It changes whenever `signers` does. */
  readonly revision: string;
  /** The project's signers, then the system's. */
  readonly signers: readonly Signer[];
}

export async function readEffectiveSigners(
  reader: Reader,
  projectId: number,
): Promise<EffectiveSigners> {
  const [revision, own, system] = await Promise.all([
    readSignersRevision(reader, projectId),
    listSigners(reader, projectId),
    listSigners(reader, null),
  ]);
  const isOverruled = own.length === 0 ? () => false : await readOverruled(reader);
  const overruled = own.flatMap(({ signer }, index) => (isOverruled(signer) ? [index] : []));
  const records = [...own.filter(({ signer }) => !isOverruled(signer)), ...system];
  return {
    revision: [revision, ...overruled].join("-"),
    signers: records.map(({ signer }) => signer),
  };
}

/**
 * Returns a predicate for the signers that a project cannot trust, because the minimums require their
 * format. If the system has no signer of it, they count: with no signer left, any signature would pass.
 */
export async function readOverruled(reader: Reader): Promise<(signer: Signer) => boolean> {
  const [minimums, system] = await Promise.all([readMinimums(reader), listSigners(reader, null)]);
  const settingOf = ({ type }: Signer) =>
    type === "certificate" ? "enable_content_trust" : "enable_content_trust_cosign";
  const covered = new Set(system.map(({ signer }) => settingOf(signer)));
  return (signer) => covered.has(settingOf(signer)) && isEnforced(minimums, settingOf(signer));
}

/** Returns the signers of one project, or the system's if `projectId` is null, oldest first. */
export async function listSigners(
  reader: Reader,
  projectId: number | null,
): Promise<readonly SignerRecord[]> {
  return decodeRecords(await reader.get(signersKey(projectId ?? systemScope)));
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
    if (project !== null && (await transaction.get(projectIdKey(project.id))) === null) {
      return err({ code: "project-unknown" });
    }
    const records = await listSigners(transaction, project?.id ?? null);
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
    const value = encodeJson(recordVersion, { signers });
    if (signers.length > signersMax || value.length > signersBytesMax) {
      return err({ code: "limit-exceeded" });
    }
    // The lock conflicts with a concurrent deletion of the project, which would leave these keys.
    if (project !== null) await transaction.lock([projectIdKey(project.id)]);
    await putSigners(transaction, change, value);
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
    const records = await listSigners(transaction, change.project?.id ?? null);
    const signers = records.filter((record) => record.signer.name !== name);
    if (signers.length === records.length) {
      return attempt.mayBeDone ? ok(null) : err({ code: "signer-unknown" });
    }
    await putSigners(transaction, change, encodeJson(recordVersion, { signers }));
    audit(transaction, change, "delete", name);
    return ok(null);
  });
}

async function putSigners(
  transaction: Transaction,
  { project }: SignerChange,
  value: Uint8Array,
): Promise<void> {
  const scope = project?.id ?? systemScope;
  const revision = decodeRevision(await transaction.get(revisionKey(scope))) + 1;
  transaction.put(revisionKey(scope), encodeJson(recordVersion, { revision }));
  transaction.put(signersKey(scope), value);
}

function audit(
  transaction: Transaction,
  { project, actor, nowMs }: SignerChange,
  operation: "create" | "delete",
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

/** Runs in the transaction that deletes the project. */
export async function removeProjectSigners(
  transaction: Transaction,
  project: { readonly id: number },
): Promise<void> {
  if ((await transaction.get(revisionKey(project.id))) === null) return;
  transaction.delete(revisionKey(project.id));
  transaction.delete(signersKey(project.id));
}
