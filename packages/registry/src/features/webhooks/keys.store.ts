// The keys of webhooks, after `featurePrefix("webhooks", kind)`.
//
//   1  project:u32 policy:u32    a policy; the project is 0 for the system
//   2  target:u32                the end of a target's queue, written when deliveries are added
//   3  target:u32                the sender's progress in it; separate, so the two rarely conflict
//   4  target:u32                present while the queue may need a sender
//   5  target:u32 position:u64   the id of a waiting or finished delivery
//   6  policy:u32 delivery:u64   a delivery
//   7  policy:u32 delivery:u64   its message
//   8  sha256(url)               the state of a chat URL's rate limit

import { createHash } from "node:crypto";
import type { Key, Range } from "@sampan/kv/txn";
import { u32Segment, u64Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import type { PolicyRef } from "./policy.core.ts";

const prefix = (kind: number, id: number | null): string =>
  featurePrefix("webhooks", kind) + (id === null ? "" : u32Segment(id));
const numbered = (kind: number, id: number, number: number): Key =>
  bytes(prefix(kind, id) + u64Segment(BigInt(number)));

export const policiesPrefix = prefix(1, null);
export const deliveriesPrefix = prefix(6, null);

export const policyKey = ({ projectId, id }: PolicyRef): Key =>
  bytes(prefix(1, projectId) + u32Segment(id));
export const policiesRange = (projectId: number | null): Range => under(prefix(1, projectId));
export const tailKey = (targetId: number): Key => bytes(prefix(2, targetId));
export const progressKey = (targetId: number): Key => bytes(prefix(3, targetId));
export const activeKey = (targetId: number): Key => bytes(prefix(4, targetId));
export const activeRange = (): Range => under(prefix(4, null));
export const positionKey = (targetId: number, position: number): Key =>
  numbered(5, targetId, position);
export const positionsRange = (targetId: number): Range => under(prefix(5, targetId));
export const deliveryKey = (policyId: number, id: number): Key => numbered(6, policyId, id);
export const messageKey = (policyId: number, id: number): Key => numbered(7, policyId, id);
export const pacesRange = (): Range => under(prefix(8, null));

/** The URL is a secret, so the key has only its hash. */
export function paceKey(address: string): Key {
  const { origin, pathname, search } = new URL(address);
  const hash = createHash("sha256").update(origin + pathname + search);
  return bytes(prefix(8, null) + hash.digest("hex"));
}

/** Returns the URL that is stored in place of a sealed one (hidden-addresses.ts). It is idempotent. */
export function standInFor(address: string): string {
  if (/^\w+:\/\/[^/]+\/hidden-[0-9a-f]{32}$/.test(address)) return address;
  const hash = createHash("sha256").update(address).digest("hex");
  return `${URL.parse(address)?.origin ?? "http://invalid"}/hidden-${hash.slice(0, 32)}`;
}
