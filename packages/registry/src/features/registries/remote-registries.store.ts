// Stores remote registries (Harbor's replication endpoints) with their URLs and credentials.
// Replication policies and proxy cache projects reference them by ID.

import type { Result } from "@sampan/env";
import { err, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { createOutbox } from "../../events/outbox.ts";
import type { CommitFailure } from "../../meta/outcome.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { isSequenceNumber, lineUpForNumber } from "../../meta/settings.ts";
import { idSequences, takeId } from "../imported-ids/ids.store.ts";
import type { RegistryType } from "./registry-type.core.ts";
import {
  remoteRegistriesRange,
  remoteRegistryKey,
  remoteRegistryNameKey,
} from "./remote-registry-keys.store.ts";

const recordVersion = 1;

export interface RemoteRegistryFields {
  readonly name: string;
  readonly description: string;
  readonly type: RegistryType;
  /** `https://HOST[:PORT]`, or with http. */
  readonly url: string;
  /** Skips the verification of the TLS certificate. */
  readonly insecure: boolean;
  /** PEM certificates that replace the system's trusted CAs; empty to use the system's. */
  readonly caCertificate: string;
  /** Null for anonymous access. */
  readonly login: RemoteLogin | null;
  /** For mutual TLS: PEM, with the key encrypted like the password. Older records lack the field. */
  readonly clientCertificate?: { readonly cert: string; readonly sealedKey: string } | null;
}

export interface RemoteLogin {
  readonly user: string;
  /** Encrypted and bound to the URL (sealed-secrets.ts). */
  readonly secret: string;
}

export interface RemoteRegistry extends RemoteRegistryFields {
  readonly id: number;
  /** The result of the last health check. */
  readonly isHealthy: boolean;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /** The start timestamp of the transaction that wrote the fields; detects concurrent changes. */
  readonly changeTs: string;
}

export async function findRemoteRegistry(
  reader: Reader,
  id: number,
): Promise<RemoteRegistry | null> {
  const value = isSequenceNumber(id) ? await reader.get(remoteRegistryKey(id)) : null;
  return value === null ? null : decodeJson<RemoteRegistry>(value, recordVersion);
}

/** Further registries are neither listed nor health-checked. */
const listedMax = 10_000;

/** Lists the registries in the order of their IDs. */
export async function listRemoteRegistries(reader: Reader): Promise<RemoteRegistry[]> {
  const entries = await reader.scan(remoteRegistriesRange(), { limit: listedMax });
  return entries.map(({ value }) => decodeJson<RemoteRegistry>(value, recordVersion));
}

interface By {
  readonly actor: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export type RemoteRegistryFailure =
  | { readonly code: "registry-unknown" }
  /** Another registry has this name. */
  | { readonly code: "registry-exists" }
  /** It was modified after the caller read it. */
  | { readonly code: "registry-changed" }
  | { readonly code: "registry-in-use"; readonly user: string };

/**
 * Returns what references the registry, such as `replication policy "nightly"`, or null. It runs in
 * the transaction that deletes the registry.
 */
export type RegistryUse = (reader: Reader, registryId: number) => Promise<string | null>;

/**
 * Reads a registry in a transaction that adds a reference to it. The record is written back, so
 * that the transaction conflicts with a concurrent deletion.
 */
export async function holdRemoteRegistry(
  transaction: Transaction,
  id: number,
): Promise<RemoteRegistry | null> {
  const found = await findRemoteRegistry(transaction, id);
  if (found !== null) putRegistry(transaction, found);
  return found;
}

const registrySequence = idSequences.registry;

/** `isHealthy` is the result of the caller's ping, and true by default. */
export type PingedFields = RemoteRegistryFields & { readonly isHealthy?: boolean };

export function createRemoteRegistry(
  store: Store,
  { fields, actor, nowMs }: By & { readonly fields: PingedFields },
): Promise<Result<RemoteRegistry, RemoteRegistryFailure | CommitFailure>> {
  return runTransaction<RemoteRegistry, RemoteRegistryFailure>(
    store,
    async (transaction, attempt) => {
      await lineUpForNumber(transaction, registrySequence, attempt);
      const taken = await findByName(transaction, fields.name);
      if (taken !== null && attempt.isOurs(BigInt(taken.changeTs))) return ok(taken);
      if (taken !== null) return err({ code: "registry-exists" });
      const registry: RemoteRegistry = {
        ...fields,
        id: await takeId(transaction, "registry", { name: fields.name, actor }),
        isHealthy: fields.isHealthy ?? true,
        createdMs: nowMs,
        updatedMs: nowMs,
        changeTs: String(transaction.startTs),
      };
      putRegistry(transaction, registry);
      putName(transaction, registry);
      addEvent(transaction, registry, { operation: "create", actor, nowMs });
      return ok(registry);
    },
  );
}

async function findByName(reader: Reader, name: string): Promise<RemoteRegistry | null> {
  const value = await reader.get(remoteRegistryNameKey(name));
  if (value === null) return null;
  const { id } = decodeJson<{ readonly id: number }>(value, recordVersion);
  return findRemoteRegistry(reader, id);
}

function putRegistry(transaction: Transaction, registry: RemoteRegistry): void {
  transaction.put(remoteRegistryKey(registry.id), encodeJson(recordVersion, registry));
}

function putName(transaction: Transaction, { id, name }: RemoteRegistry): void {
  transaction.put(remoteRegistryNameKey(name), encodeJson(recordVersion, { id }));
}

/** Fails if the record has changed since `before`, from which the new fields were derived. */
export function changeRemoteRegistry(
  store: Store,
  change: By & { readonly before: RemoteRegistry; readonly fields: PingedFields },
): Promise<Result<null, RemoteRegistryFailure | CommitFailure>> {
  const { before, fields, actor, nowMs } = change;
  return runTransaction<null, RemoteRegistryFailure>(store, async (transaction, attempt) => {
    const found = await findRemoteRegistry(transaction, before.id);
    if (found === null) return err({ code: "registry-unknown" });
    if (attempt.isOurs(BigInt(found.changeTs))) return ok(null);
    if (found.changeTs !== before.changeTs) return err({ code: "registry-changed" });
    const changeTs = String(transaction.startTs);
    const changed = { ...found, isHealthy: true, ...fields, updatedMs: nowMs, changeTs };
    if (changed.name !== found.name) {
      const taken = await findByName(transaction, changed.name);
      if (taken !== null) return err({ code: "registry-exists" });
      transaction.delete(remoteRegistryNameKey(found.name));
      putName(transaction, changed);
    }
    putRegistry(transaction, changed);
    addEvent(transaction, changed, { operation: "update", actor, nowMs });
    return ok(null);
  });
}

export function deleteRemoteRegistry(
  store: Store,
  { id, actor, nowMs }: By & { readonly id: number },
  uses: readonly RegistryUse[] = [],
): Promise<Result<null, RemoteRegistryFailure | CommitFailure>> {
  return runTransaction<null, RemoteRegistryFailure>(store, async (transaction, attempt) => {
    const found = await findRemoteRegistry(transaction, id);
    if (found === null) return attempt.mayBeDone ? ok(null) : err({ code: "registry-unknown" });
    for (const use of uses) {
      const user = await use(transaction, id);
      if (user !== null) return err({ code: "registry-in-use", user });
    }
    transaction.delete(remoteRegistryKey(id));
    transaction.delete(remoteRegistryNameKey(found.name));
    addEvent(transaction, found, { operation: "delete", actor, nowMs });
    return ok(null);
  });
}

/** Stores the result of a health check, unless the registry has changed since it was read. */
export function noteRemoteHealth(
  store: Store,
  registry: RemoteRegistry,
  isHealthy: boolean,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const found = await findRemoteRegistry(transaction, registry.id);
    if (found !== null && found.changeTs === registry.changeTs && found.isHealthy !== isHealthy) {
      putRegistry(transaction, { ...found, isHealthy });
    }
    return ok(null);
  });
}

function addEvent(
  transaction: Transaction,
  { name }: RemoteRegistry,
  what: By & { readonly operation: "create" | "update" | "delete" },
): void {
  const outbox = createOutbox(transaction, { actor: what.actor, occurredMs: what.nowMs });
  const { operation } = what;
  outbox.add({ type: "managed", resource: "registry", operation, name, project: null });
}
