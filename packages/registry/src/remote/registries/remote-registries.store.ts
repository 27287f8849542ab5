// Stores remote registries (Harbor's replication endpoints) with their URLs and credentials.
// Replication policies and proxy cache projects reference them by ID.

import { err, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  type CommitFailure,
  createOutbox,
  decodeJson,
  encodeJson,
  findRow,
  idSequences,
  isSequenceNumber,
  json,
  lineUpForNumber,
  type Repair,
  runTransaction,
  type Table,
  table,
  takeId,
  text,
  u32,
} from "../../base/index.ts";
import type { RegistryType } from "./registry-type.core.ts";

export interface RemoteRegistryFields {
  readonly name: string;
  readonly description: string;
  readonly type: RegistryType;
  /** `https://HOST[:PORT][/PATH]`, or with http. */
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

export const remoteRegistries: Table<number, RemoteRegistry> = table({
  prefix: "SX\x01",
  key: u32,
  value: {
    encode: (registry: RemoteRegistry) => encodeJson(versionOf(registry), registry),
    decode: (value) => decodeJson<RemoteRegistry>(value, 2),
  },
  name: "the registry endpoint",
  repair: repairRegistry,
});

/** Release 0.6.0 would send requests to the root of the host, so it must refuse such an endpoint. */
function versionOf({ type, url }: RemoteRegistry): number {
  return type === "jfrog-artifactory" || url.split("/").length > 3 ? 2 : 1;
}

/** Projects and policies keep the endpoint. It gets no requests, because its login cannot be decrypted. */
async function repairRegistry({ transaction, nowMs }: Repair, id: number): Promise<RemoteRegistry> {
  const row = await findRow(transaction, remoteRegistryNames, ({ value }) => value.id === id);
  const registry: RemoteRegistry = {
    id,
    name: row?.id ?? `damaged-${id}`,
    description: "",
    type: "docker-registry",
    url: "https://damaged-record.invalid",
    insecure: false,
    caCertificate: "",
    login: { user: "", secret: "" },
    isHealthy: false,
    createdMs: nowMs,
    updatedMs: nowMs,
    changeTs: String(transaction.startTs),
  };
  remoteRegistryNames.put(transaction, registry.name, { id: registry.id });
  return registry;
}

export const remoteRegistryNames = table({
  prefix: "SX\x02",
  key: text,
  value: json<{ readonly id: number }>(),
  name: "the ID of the registry endpoint",
  async repair({ transaction }, name) {
    const row = await findRow(transaction, remoteRegistries, ({ value }) => value.name === name);
    return row && { id: row.id };
  },
});

export async function findRemoteRegistry(
  reader: Reader,
  id: number,
): Promise<RemoteRegistry | null> {
  return isSequenceNumber(id) ? remoteRegistries.get(reader, id) : null;
}

/** Further registries are neither listed nor health-checked. */
const listedMax = 10_000;

/** Lists the readable registries in the order of their IDs. */
export async function listRemoteRegistries(reader: Reader): Promise<RemoteRegistry[]> {
  const rows = await remoteRegistries.readable.scan(reader, remoteRegistries.range(), {
    limit: listedMax,
  });
  return rows.map(({ value }) => value);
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
  if (found !== null) remoteRegistries.put(transaction, found.id, found);
  return found;
}

const registrySequence = idSequences.registry;

/** `isHealthy` is the result of the caller's ping, and true by default. */
export type PingedFields = RemoteRegistryFields & { readonly isHealthy?: boolean };

export function createRemoteRegistry(
  store: Store,
  { fields, actor, nowMs }: Actor & { readonly fields: PingedFields },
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
      remoteRegistries.put(transaction, registry.id, registry);
      remoteRegistryNames.put(transaction, registry.name, { id: registry.id });
      addEvent(transaction, registry, { operation: "create", actor, nowMs });
      return ok(registry);
    },
  );
}

async function findByName(reader: Reader, name: string): Promise<RemoteRegistry | null> {
  const row = await remoteRegistryNames.get(reader, name);
  return row && findRemoteRegistry(reader, row.id);
}

/** Fails if the record has changed since `before`, from which the new fields were derived. */
export function changeRemoteRegistry(
  store: Store,
  change: Actor & { readonly before: RemoteRegistry; readonly fields: PingedFields },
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
      remoteRegistryNames.delete(transaction, found.name);
      remoteRegistryNames.put(transaction, changed.name, { id: changed.id });
    }
    remoteRegistries.put(transaction, changed.id, changed);
    addEvent(transaction, changed, { operation: "update", actor, nowMs });
    return ok(null);
  });
}

export function deleteRemoteRegistry(
  store: Store,
  { id, actor, nowMs }: Actor & { readonly id: number },
  uses: readonly RegistryUse[] = [],
): Promise<Result<null, RemoteRegistryFailure | CommitFailure>> {
  return runTransaction<null, RemoteRegistryFailure>(store, async (transaction, attempt) => {
    const found = await findRemoteRegistry(transaction, id);
    if (found === null) return attempt.mayBeDone ? ok(null) : err({ code: "registry-unknown" });
    for (const use of uses) {
      const user = await use(transaction, id);
      if (user !== null) return err({ code: "registry-in-use", user });
    }
    remoteRegistries.delete(transaction, id);
    remoteRegistryNames.delete(transaction, found.name);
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
      remoteRegistries.put(transaction, found.id, { ...found, isHealthy });
    }
    return ok(null);
  });
}

function addEvent(
  transaction: Transaction,
  { name }: RemoteRegistry,
  what: Actor & { readonly operation: "create" | "update" | "delete" },
): void {
  const outbox = createOutbox(transaction, { actor: what.actor, occurredMs: what.nowMs });
  const { operation } = what;
  outbox.add({ type: "managed", resource: "registry", operation, name, project: null });
}
