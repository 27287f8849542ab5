// The keyspaces of API V2. PD only maps names to IDs: a client begins every key with its keyspace's
// ID, which keeps the keyspaces apart in the stores. A keyspace is never deleted, so no ID is reused.

import { Mutex } from "@sampan/env/async";
import type { Engine } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { type ConfigEntry, KeyspaceMeta, KeyspaceState } from "../proto/keyspacepb.ts";
import { keyspacePrefix, readMessages, recordKey } from "./records.ts";

export const keyspacesMax = 4096;
/** A key has three bytes for the ID. */
const idMax = 2 ** 24 - 1;
const configBytesMax = 1024;
/** The names that PD accepts (its pkg/keyspace). */
const namePattern = /^[-A-Za-z0-9_]{1,20}$/;

export interface KeyspaceRecord extends KeyspaceMeta {
  readonly id: number;
}

/** Every cluster has this keyspace. It is not stored. */
const defaultKeyspace: KeyspaceRecord = {
  id: 0,
  name: "DEFAULT",
  state: KeyspaceState.enabled,
  createdAt: 0n,
  stateChangedAt: 0n,
  config: [],
};

export interface NewKeyspace {
  readonly name: string;
  /** If null, PD chooses the lowest free ID. */
  readonly id: number | null;
  readonly config: readonly ConfigEntry[];
}

export type KeyspaceCreation =
  | { readonly type: "created"; readonly keyspace: KeyspaceRecord }
  | { readonly type: "invalid" | "conflict"; readonly reason: string };

export class Keyspaces {
  readonly #engine: Engine;
  readonly #mutex = new Mutex();
  /** Ordered by ID. */
  #all: readonly KeyspaceRecord[];

  constructor(engine: Engine, stored: readonly KeyspaceRecord[]) {
    this.#engine = engine;
    this.#all = [defaultKeyspace, ...stored];
  }

  get count(): number {
    return this.#all.length;
  }

  byName(name: string): KeyspaceRecord | null {
    return this.#all.find((each) => each.name === name) ?? null;
  }

  byId(id: number): KeyspaceRecord | null {
    return this.#all.find((each) => each.id === id) ?? null;
  }

  /** Returns the keyspaces from `startId` on, ordered by ID. A limit of 0 means all. */
  list(startId: number, limit: number): readonly KeyspaceRecord[] {
    const rest = this.#all.filter(({ id }) => id >= startId);
    return limit === 0 ? rest : rest.slice(0, limit);
  }

  /** Clients can load the keyspace only once its record is synced. */
  create(wanted: NewKeyspace, nowMs: number): Promise<KeyspaceCreation> {
    return this.#mutex.run<KeyspaceCreation>(async () => {
      const invalid = invalidReason(wanted);
      if (invalid !== null) return { type: "invalid", reason: invalid };
      const conflict = this.#conflictReason(wanted);
      if (conflict !== null) return { type: "conflict", reason: conflict };
      const { name, config } = wanted;
      const id = wanted.id ?? this.#lowestFreeId();
      const createdAt = BigInt(Math.floor(nowMs / 1000));
      const state = KeyspaceState.enabled;
      const keyspace = { id, name, state, createdAt, stateChangedAt: createdAt, config };
      const batch = createWriteBatch();
      batch.put("raft", recordKey(keyspacePrefix, BigInt(id)), KeyspaceMeta.encode(keyspace));
      await this.#engine.write(batch, { sync: true });
      this.#all = [...this.#all, keyspace].sort((a, b) => a.id - b.id);
      return { type: "created", keyspace };
    });
  }

  #conflictReason({ id, name }: NewKeyspace): string | null {
    if (this.byName(name) !== null) return `keyspace ${name} already exists`;
    const owner = id === null ? null : this.byId(id);
    if (owner !== null) return `keyspace ID ${id} already exists, with the name ${owner.name}`;
    if (this.count < keyspacesMax) return null;
    return `cannot create keyspace ${name}: a cluster has at most ${keyspacesMax} keyspaces`;
  }

  #lowestFreeId(): number {
    const gap = this.#all.findIndex(({ id }, index) => id !== index);
    return gap === -1 ? this.count : gap;
  }
}

function invalidReason({ config, id, name }: NewKeyspace): string | null {
  if (!namePattern.test(name)) {
    return `invalid keyspace name ${JSON.stringify(name)}: use 1 to 20 letters, digits, - or _`;
  }
  if (id !== null && !(Number.isInteger(id) && id >= 0 && id <= idMax)) {
    return `invalid keyspace ID ${id}: use a whole number from 1 to ${idMax}`;
  }
  if (Buffer.byteLength(config.map(({ key, value }) => key + value).join("")) > configBytesMax) {
    return `the config of keyspace ${name} is larger than ${configBytesMax} bytes`;
  }
  const ownGc = config.find(
    ({ key, value }) =>
      (key === "gc_management_type" && value === "keyspace_level") ||
      (key === "safe_point_version" && value === "v2"),
  );
  if (ownGc === undefined) return null;
  return `keyspace ${name} cannot have its own GC safe point: remove ${ownGc.key} from its config`;
}

export async function openKeyspaces(engine: Engine): Promise<Keyspaces> {
  const stored = await readMessages(engine, keyspacePrefix, KeyspaceMeta);
  return new Keyspaces(
    engine,
    stored.map((keyspace) => ({ ...keyspace, id: keyspace.id ?? 0 })),
  );
}

/** Clients send a number above any ID for "no keyspace". */
export function isKeyspaceId(id: number | null | undefined): boolean {
  return id != null && id <= idMax;
}
