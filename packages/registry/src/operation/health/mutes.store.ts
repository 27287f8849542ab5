// The mutes of findings. They share one record, and each change drops those that have expired.

import { err, isDueAt, ok, type Result } from "@sampan/env";
import type { Mute, MuteTarget } from "@sampan/env/health";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  createOutbox,
  json,
  runTransaction,
  single,
  table,
} from "../../base/index.ts";

export const mutesMax = 200;

/** With its length, a mute from a clock that was ahead can be recognized. It ends with the correction. */
type StoredMute = Mute & { readonly forMs: number };

export const healthMutes = table({
  prefix: ["health", 2],
  key: single,
  value: json<{ readonly mutes: readonly StoredMute[] }>(),
  name: "the mutes of health findings",
  ifDamaged: "absent",
  repair: "delete",
});

export async function readMutes(reader: Reader, nowMs: number): Promise<StoredMute[]> {
  return ((await healthMutes.get(reader, null))?.mutes ?? []).filter(
    ({ untilMs, forMs }) => !isDueAt(untilMs, forMs, nowMs),
  );
}

export interface MuteChange extends MuteTarget {
  /** Null unmutes. Without an object, that removes all mutes of the check. */
  readonly mute: Pick<Mute, "severity" | "untilMs" | "reason"> | null;
  readonly actor: string;
  readonly nowMs: number;
}

type MuteFailure = { readonly code: "not-muted" } | { readonly code: "too-many" };

export function changeMute(
  store: Store,
  { check, object, mute, actor, nowMs }: MuteChange,
): Promise<Result<null, MuteFailure | CommitFailure>> {
  const isReplaced = (each: Mute): boolean =>
    each.check === check && (each.object === object || (mute === null && object === null));
  return runTransaction<null, MuteFailure>(store, async (transaction, { mayBeDone }) => {
    const before = await readMutes(transaction, nowMs);
    const mutes = before.filter((each) => !isReplaced(each));
    if (mute !== null) mutes.push({ check, object, actor, ...mute, forMs: mute.untilMs - nowMs });
    else if (!before.some(isReplaced)) return mayBeDone ? ok(null) : err({ code: "not-muted" });
    if (mutes.length > mutesMax) return err({ code: "too-many" });
    healthMutes.put(transaction, null, { mutes });
    createOutbox(transaction, { actor, occurredMs: nowMs }).add({
      type: "managed",
      resource: "health-mute",
      operation: mute === null ? "delete" : "create",
      name: object === null ? check : `${check} ${object}`,
      ...(mute && { details: `until ${new Date(mute.untilMs).toISOString()}: ${mute.reason}` }),
      project: null,
    });
    return ok(null);
  });
}
