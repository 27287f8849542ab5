// The path of a webhook's URL is often its credential, as at Slack. With a master key the URL is sealed,
// and `address` holds a stand-in with the same host, which serves for comparisons and rate limits.

import { type Env, ok, type Result } from "@sampan/env";
import type { Entry, Reader, Store } from "@sampan/kv/txn";
import { ensureKey, openSecret, readRing, type Secret, sealWith } from "../../access/index.ts";
import {
  type CommitFailure,
  keptSettings,
  readable,
  type Table,
  withSnapshot,
} from "../../base/index.ts";
import { standInFor, webhookPolicies } from "./policies.store.ts";
import type { Policy, Target, TargetFields } from "./policy.core.ts";
import { webhookDeliveries } from "./queues.store.ts";

type Seal = (secret: Secret) => string;

const purposeOf = (standIn: string): string => `address of webhook ${standIn}`;

function hide<T extends TargetFields>(target: T, seal: Seal): T {
  if (target.sealedAddress !== undefined) return target;
  const secret = JSON.stringify({ address: target.address, sentAddress: target.sentAddress });
  const address = standInFor(target.address);
  const sealedAddress = seal({ secret, address: purposeOf(address) });
  return { ...target, address, sentAddress: undefined, sealedAddress };
}

/** Returns the target unchanged if the store has no master key. */
export async function hideAddress(
  env: Env,
  store: Store,
  target: TargetFields,
): Promise<Result<TargetFields, CommitFailure>> {
  const { masterId } = await withSnapshot(store, (reader) => readRing(reader, "sealing"));
  if (masterId === null) return ok(target);
  const key = await ensureKey(env, store, "sealing");
  return key.ok ? ok(hide(target, (secret) => sealWith(env, key.value, secret))) : key;
}

/** Returns null if the address cannot be decrypted. The result must not be stored. */
export async function revealAddress(store: Store, target: Target): Promise<Target | null> {
  const { sealedAddress: sealed } = target;
  if (sealed === undefined) return target;
  const text = await openSecret(store, { sealed, address: purposeOf(target.address) });
  return text === null ? null : { ...target, ...JSON.parse(text) };
}

/** Returns false if no record exists that `hideStoredAddresses` could convert. */
export async function mayHaveAddresses(reader: Reader): Promise<boolean> {
  for (const each of [webhookPolicies, webhookDeliveries, keptSettings])
    if ((await reader.scan(each.range(), { limit: 1 })).length > 0) return true;
  return false;
}

/** Converts a policy, its copy in the recycle bin or a delivery. Returns any other value unchanged. */
export function hideStoredAddresses({ key, value }: Entry, seal: Seal): Uint8Array {
  const text = Buffer.from(key).toString("latin1");
  function convert<Id, Value>(of: Table<Id, Value>, change: (record: Value) => Value) {
    const record = text.startsWith(of.prefix) ? readable(value, of.decode) : null;
    return record === null ? null : of.encode(change(record));
  }
  const inPolicy = (policy: Policy): Policy => ({
    ...policy,
    targets: policy.targets.map((target) => hide(target, seal)),
  });
  return (
    convert(webhookPolicies, inPolicy) ??
    convert(webhookDeliveries, (each) => ({ ...each, address: standInFor(each.address) })) ??
    convert(keptSettings, (kept) =>
      kept.part === "webhook" ? { ...kept, value: inPolicy(kept.value as Policy) } : kept,
    ) ??
    value
  );
}
