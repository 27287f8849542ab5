// Decides which queued changes wait for the hold (base/meta/hold.ts).

import type { Reader } from "@sampan/kv/txn";
import { type Hold, type HoldReason, reasonToWait } from "../../../base/index.ts";
import type { Filters } from "../policies/filters.core.ts";
import type { Policy } from "../policies/policy.core.ts";
import { readPushTimes, selectChange } from "../transfer/local-source.store.ts";
import type { Change } from "./changes.store.ts";

/**
 * After lost commits, only new pushes and deletions go on. An older image may have lost the label that
 * excluded it, so a new label, eStargz copy or accessory does not send anything of it either. If the
 * policy filters by label, neither does a new tag, a repeated push or an undo. In a registry that may be a
 * copy, deletions wait.
 */
export async function isChangeHeld(
  reader: Reader,
  sides: { readonly policy: Policy; readonly filters: Filters; readonly hold: HoldReason | null },
  { change, hold }: { readonly change: Change; readonly hold: Hold },
): Promise<boolean> {
  if (hold.length === 0) return false;
  const isHeldAt = (ms: number) => reasonToWait(hold, ["sends"], ms) !== null;
  if (isHeldAt(change.changedMs)) return true;
  const item = await selectChange(reader, sides, change);
  if (item === null) return false;
  if (item.operation === "deletion") return sides.hold !== null;
  const isAccessory = Boolean(item.root) && item.root !== item.digest;
  if (!isAccessory && !sides.filters.hasLabels)
    return change.isIndirect === true && isHeldAt(item.pushedMs ?? 0);
  const image = item.root ?? item.digest ?? change.reference;
  const [pushedMs] = await readPushTimes(reader, change.repository, [image]);
  return isHeldAt(pushedMs ?? 0);
}
