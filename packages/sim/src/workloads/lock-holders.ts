// Lock holders: a transaction locks keys pessimistically, reads them, and often waits long enough for a
// crash, a leader transfer, a split or a merge. It then writes, deletes or only keeps each key, which may
// be absent. A store may lose the locks, but if the transaction commits, no other one may have changed
// its keys since it read them. That excludes lost updates and write skew.

import type { Store, Timestamp } from "@sampan/kv/txn";
import { attempt } from "./attempt.ts";
import type { Client, StepResult, Workload } from "./workload.ts";

/** The keys lie among those of the other workloads, and so in different regions. */
const areas = ["bank", "list", "pair"];
const mark = "/~held-";

export interface LockHoldersOptions {
  /** Separates the keys of several instances. */
  readonly name: string;
  /** From 1 to 3. */
  readonly keyCount: number;
  readonly holdMsMax: number;
}

interface Held {
  readonly name: string;
  readonly readTs: Timestamp;
  /** Each written value is unique. Null means that the key was absent. */
  readonly seen: string | null;
  /** Null if the key was locked but not changed. */
  readonly change: { readonly value: string | null } | null;
}

interface Committed extends Held {
  readonly commitTs: Timestamp;
}

export function isHolderKey(key: Uint8Array): boolean {
  return Buffer.from(key).includes(mark);
}

export function createLockHolders(options: LockHoldersOptions): Workload<Store> {
  const { keyCount, holdMsMax } = options;
  const names = areas.map((area) => `${area}${mark}${options.name}`);
  const committed: Committed[] = [];
  let writes = 0;

  async function hold({ env, target: store }: Client<Store>): Promise<StepResult> {
    const { clock, random } = env;
    const start = random.int(keyCount);
    const chosen = names.slice(start, start + 1 + random.int(keyCount - start));
    const keys = chosen.map((name) => Buffer.from(name));
    let holdMs = random.int(3) === 0 ? random.int(holdMsMax) : 0;
    const done = await attempt(() =>
      store.transact(async (transaction) => {
        await transaction.lock(keys, { hot: true });
        const values = await transaction.getMany(keys);
        await clock.sleep(holdMs);
        holdMs = 0;
        return chosen.map((name, at): Held => {
          const found = values[at] ?? null;
          const seen = found === null ? null : Buffer.from(found).toString();
          const kind = random.int(4);
          writes += 1;
          const change = kind === 0 ? null : { value: kind === 1 ? null : `${writes}` };
          if (change?.value === null) transaction.delete(Buffer.from(name));
          else if (change !== null) transaction.put(Buffer.from(name), Buffer.from(change.value));
          return { name, readTs: transaction.startTs, seen, change };
        });
      }),
    );
    if (done.type === "committed" && done.commitTs !== null) {
      for (const held of done.value) committed.push({ ...held, commitTs: done.commitTs });
    }
    return { operation: "hold", outcome: done.type === "aborted" ? done.reason : done.type };
  }

  return {
    name: "lock-holders",
    setUp: async () => undefined,
    step: async (client, isQuiet) =>
      isQuiet ? { operation: "hold", outcome: "skipped" } : hold(client),
    check: async () =>
      names.flatMap((name) => findOvertaken(committed.filter((one) => one.name === name))),
  };
}

/** Checks the commits of one key. Those with an unknown outcome are missing, and prove nothing. */
function findOvertaken(commits: readonly Committed[]): string[] {
  const changes = commits.filter(({ change }) => change !== null);
  return commits.flatMap(({ name, readTs, seen, change, commitTs }) => {
    const source = seen === null ? undefined : changes.find((one) => one.change?.value === seen);
    const since = source?.commitTs ?? readTs;
    const other = changes.find((one) => one.commitTs > since && one.commitTs < commitTs);
    if (other === undefined) return [];
    const what = `${change === null ? "kept" : "changed"} ${name} (${seen ?? "absent"} at ${readTs})`;
    return [
      `lock-holders: the commit at ${commitTs} ${what} despite a change at ${other.commitTs}`,
    ];
  });
}
