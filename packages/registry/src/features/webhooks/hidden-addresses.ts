// The path of a webhook's URL is often its credential, as at Slack. With a master key the URL is sealed,
// and `address` holds a stand-in with the same host, which serves for comparisons and rate limits.

import { type Env, ok, type Result } from "@sampan/env";
import type { Entry, Reader, Store } from "@sampan/kv/txn";
import { u8Segment } from "../../meta/key-segments.ts";
import { featureBytes, keyPrefixes, under } from "../../meta/keys.ts";
import type { CommitFailure } from "../../meta/outcome.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { hasPrefix } from "../backup/backup-keys.store.ts";
import { ensureKey } from "../keys/open-keys.store.ts";
import { readRing } from "../keys/rings.store.ts";
import { openSecret, type Secret, sealWith } from "../keys/sealed-secrets.ts";
import { deliveriesPrefix, policiesPrefix, standInFor } from "./keys.store.ts";
import type { Policy, Target, TargetFields } from "./policy.core.ts";

type Seal = (secret: Secret) => string;

const version = 1;
const trashPrefix = keyPrefixes.feature + u8Segment(featureBytes.trash);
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
  for (const prefix of [policiesPrefix, deliveriesPrefix, trashPrefix])
    if ((await reader.scan(under(prefix), { limit: 1 })).length > 0) return true;
  return false;
}

/** Converts a policy, its copy in the recycle bin or a delivery. Returns any other value unchanged. */
export function hideStoredAddresses({ key, value }: Entry, seal: Seal): Uint8Array {
  const convert = <T extends object>(change: (record: T) => T): Uint8Array => {
    const record = readable(value, (each) => decodeJson<T>(each, version));
    return record === null ? value : encodeJson(version, change(record));
  };
  const inPolicy = (policy: Policy): Policy => ({
    ...policy,
    targets: policy.targets.map((target) => hide(target, seal)),
  });
  if (hasPrefix(key, policiesPrefix)) return convert(inPolicy);
  if (hasPrefix(key, deliveriesPrefix))
    return convert<{ address: string }>((each) => ({ ...each, address: standInFor(each.address) }));
  if (!hasPrefix(key, trashPrefix)) return value;
  return convert<{ part?: string; value: Policy }>((kept) =>
    kept.part === "webhook" ? { ...kept, value: inPolicy(kept.value) } : kept,
  );
}
