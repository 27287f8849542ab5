// Notices a log restore in which BR never showed a store the log (ADR 0062). BR reports success if it finds
// no metadata files, and ignores the response to its last request, so PD reports a finding instead.

import { encodeTimestamp } from "../../core/index.ts";
import { emptyLogRestoreKey } from "../../core/restore-barriers.ts";
import { CompareTarget } from "../../proto/etcdserverpb.ts";
import type { PlacementDriver } from "../placement.ts";

type Placement = Pick<PlacementDriver, "etcd" | "timestamp">;

const checkedKey = Buffer.from("/sampan/log-restore-result/checked");

export async function markLogChecked({ etcd }: Placement): Promise<void> {
  await etcd?.txn({ success: [{ type: "put", value: { key: checkedKey } }] });
}

/** Every store calls this at the end of a restore, so the mark must stay until the next one starts. */
export async function recordResult(placement: Placement): Promise<void> {
  const key = Buffer.from(emptyLogRestoreKey);
  await placement.etcd?.txn({
    compare: [{ key: checkedKey, target: CompareTarget.version, version: 0n }],
    success: [{ type: "put", value: { key, value: encodeTimestamp(await placement.timestamp()) } }],
  });
}

export async function clearCheckedMark({ etcd }: Placement): Promise<void> {
  await etcd?.txn({ success: [{ type: "deleteRange", value: { key: checkedKey } }] });
}
