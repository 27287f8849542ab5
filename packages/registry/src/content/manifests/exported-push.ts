// The exported `putManifest`, which also accepts the fields of an origin at the top level.

import type { Store } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { type ManifestPush as Push, putManifest as put } from "./manifest-push.ts";
import type { PushOrigin } from "./push-origin.ts";

/** These fields are ignored if `origin` is set. */
export interface ManifestPush extends Push {
  readonly isCopy?: boolean;
  readonly convertedFrom?: Digest | undefined;
  readonly tagVersion?: number | undefined;
  readonly pushedMs?: number | undefined;
  readonly mayBackdate?: boolean;
  readonly tagPushedMs?: readonly number[];
  readonly restored?: { readonly wasScanned: boolean };
  readonly presence?: readonly number[] | undefined;
  readonly overdraftBytes?: number | undefined;
}

export function putManifest(store: Store, push: ManifestPush): ReturnType<typeof put> {
  return put(store, { ...push, origin: push.origin ?? originOf(push) });
}

export function originOf(push: ManifestPush): PushOrigin | undefined {
  const { nowMs, pushedMs = nowMs, restored, convertedFrom, tagVersion } = push;
  if (restored !== undefined) {
    const { tagPushedMs = [], presence = [nowMs], overdraftBytes } = push;
    const carried = { pushedMs, tagPushedMs, presence, overdraftBytes, convertedFrom };
    return { type: "restore", ...restored, ...carried };
  }
  if (convertedFrom !== undefined) return { type: "conversion", convertedFrom };
  if (tagVersion !== undefined || push.pushedMs !== undefined) {
    return { type: "replication", tagVersion, pushedMs, mayBackdate: push.mayBackdate === true };
  }
  return push.isCopy === true ? { type: "copy" } : undefined;
}
