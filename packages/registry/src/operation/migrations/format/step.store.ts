// One step of an upgrade of the stored format. upgrade.store.ts runs it on each row of a range.

import type { Range, Transaction } from "@sampan/kv/txn";
import type { BlobStore } from "../../../base/index.ts";

export interface UpgradeStep {
  /** The format that lacks what the step writes. */
  readonly from: number;
  /** Shown in the log. */
  readonly name: string;
  /** The most keys that `upgrade` writes or locks for one row; this determines the page size. */
  readonly rowKeysMax?: number;
  /** The step runs on each record of this table. */
  readonly table: { range(): Range };
  /** Runs in the transaction that read the row. */
  upgrade(
    transaction: Transaction,
    key: Uint8Array,
    value: Uint8Array,
    deps: UpgradeStepDeps,
  ): Promise<void> | void;
}

export interface UpgradeStepDeps {
  /** Null if the caller has no blob store; the server always passes one. */
  readonly blobs: BlobStore | null;
}
