// Begins to use the first master key, reseals the secrets and deletes the replaced keys. Every
// registry runs this. Each step is idempotent, so none needs a lease and any can resume after a crash.

import { type Env, ok } from "@sampan/env";
import {
  hasEnded,
  putRing,
  type Ring,
  type RingKind,
  readRing,
  ringKinds,
} from "../../access/index.ts";
import { type Fail, type Loop, loop, runTransaction, withSnapshot } from "../../base/index.ts";
import { rollCall } from "../../content/index.ts";
import { auditKey, firstProtection, type KeyDeps, lacksKey, rotate } from "./rotation.ts";

const intervalMs = 10_000;
/** A request that sealed a secret with the old key has stored it, or failed, after this time. */
const settleMs = 60_000;

export function createRotationJob(env: Env, deps: KeyDeps): Loop {
  const { store, masters } = deps;
  /** The active key, and the monotonic time at which this process last moved secrets to it. */
  let resealed: { readonly id: string | undefined; readonly atMs: number } | null = null;

  /** Returns true if a key has ended, and no record needs any of the replaced keys. */
  async function reseal(ring: Ring, hasEndedKey: boolean, signal: AbortSignal): Promise<boolean> {
    const id = ring.keys[0]?.id;
    const last = resealed?.id === id ? resealed : null;
    if (last !== null && (!hasEndedKey || env.clock.monotonic() - last.atMs < settleMs))
      return false;
    const { resealAll } = await import("./resealing.ts");
    const records = await resealAll(env, store, ring, signal);
    if (last !== null && records === 0) return true;
    env.log.info("resealed the stored secrets", { key: id, records });
    resealed = { id, atMs: env.clock.monotonic() };
    return false;
  }

  async function deleteKeys(kind: RingKind, ids: readonly string[]): Promise<void> {
    await runTransaction<null, never>(store, async (transaction) => {
      const ring = await readRing(transaction, kind);
      const keys = ring.keys.filter(({ id, retirement }) => !(retirement && ids.includes(id)));
      if (keys.length === ring.keys.length) return ok(null);
      putRing(transaction, kind, { ...ring, keys });
      const details = `delete the old key ${ids.join(", ")}`;
      auditKey(transaction, kind, { details, actor: "system", nowMs: env.clock.now() });
      return ok(null);
    });
  }

  async function advance(kind: RingKind, signal: AbortSignal): Promise<void> {
    const ring = await withSnapshot(store, (reader) => readRing(reader, kind));
    const [master] = kind === "sealing" && ring.masterId === null ? await masters.list() : [];
    if (master !== undefined) {
      await rollCall(env, store, (record) => lacksKey(record, master), signal);
      await rotate(env, deps, firstProtection(master));
    }
    if (ring.keys.length < 2) return;
    const ended = ring.keys.filter((key) => hasEnded(key, env.clock.now())).map((key) => key.id);
    const isUnused = kind === "token" || (await reseal(ring, ended.length > 0, signal));
    if (isUnused && ended.length > 0) await deleteKeys(kind, ended);
  }

  async function run(signal: AbortSignal, fail: Fail): Promise<void> {
    await Promise.all(
      ringKinds.map((kind) => advance(kind, signal).catch((error) => fail(error, { kind }))),
    );
  }

  return loop({
    name: "key rotation",
    effects: "none",
    everyMs: intervalMs,
    delayMs: intervalMs,
    run,
  });
}
