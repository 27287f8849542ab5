// Records the day on which each user and robot was last used. A request only notes the use in memory,
// so a pull never waits for a write. A process that stops loses the uses of its last seconds.

import { type Env, errorMessage, IoError, ok } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { type Store, StoreError } from "@sampan/kv/txn";
import { ignoreUnreadable, type Loop, loop, runTransaction } from "../../base/index.ts";
import { putRobotUse } from "../robots/robots.store.ts";
import { putUserUse } from "../users/users.store.ts";
import type { Identity } from "./identity.ts";

export interface AccountUses {
  /** Notes a use of the account behind a verified credential. Does no IO. */
  record(identity: Identity): void;
  /** Writes the noted uses. Returns false if the store failed; a later call then writes the rest. */
  flush(): Promise<boolean>;
  readonly loop: Loop;
}

const flushIntervalMs = 2_000;
const retryMs = 60_000;
const dayMs = 24 * 60 * 60_000;
/** While this many uses are unwritten, further ones are dropped. */
const pendingMax = 10_000;
/** Beyond this many active accounts, some are written more than once a day. */
const accountsMax = 50_000;

interface Use {
  readonly type: "user" | "robot";
  readonly id: number;
  readonly usedMs: number;
}

export function createAccountUses(env: Env, { store }: { readonly store: Store }): AccountUses {
  const pending = new Map<string, Use>();
  const notedDays = new BoundedCache<string, number>({ max: accountsMax });

  function record(identity: Identity): void {
    const account = accountOf(identity);
    if (account === null || pending.size >= pendingMax) return;
    const key = `${account.type} ${account.id}`;
    const usedMs = env.clock.now();
    const day = Math.floor(usedMs / dayMs);
    // An earlier day is written too, so the next use corrects the time of a wrong clock.
    if (notedDays.get(key) === day) return;
    notedDays.set(key, day);
    pending.set(key, { ...account, usedMs });
  }

  async function flush(signal?: AbortSignal): Promise<boolean> {
    for (const [key, use] of pending) {
      if (signal?.aborted || !(await write(env, store, use))) return false;
      if (pending.get(key) === use) pending.delete(key);
    }
    return true;
  }

  return {
    record,
    flush,
    loop: loop({
      name: "recording of account uses",
      effects: "none",
      everyMs: flushIntervalMs,
      delayMs: flushIntervalMs,
      run: async (signal) => ((await flush(signal)) ? {} : { waitMs: retryMs, isStalled: true }),
    }),
  };
}

function accountOf(identity: Identity): Omit<Use, "usedMs"> | null {
  const ref = identity.type === "anonymous" ? undefined : identity.credentialRef;
  if (ref?.type === "robot") return { type: "robot", id: ref.robotId };
  return ref !== undefined && "userId" in ref ? { type: "user", id: ref.userId } : null;
}

async function write(env: Env, store: Store, { type, id, usedMs }: Use): Promise<boolean> {
  const put = type === "user" ? putUserUse : putRobotUse;
  try {
    const written = await runTransaction<null, never>(store, async (transaction) => {
      await put(transaction, id, usedMs).catch(ignoreUnreadable);
      return ok(null);
    });
    return written.ok;
  } catch (error) {
    if (!(error instanceof IoError || error instanceof StoreError)) throw error;
    env.log.warn("cannot record the last use of an account", { error: errorMessage(error) });
    return false;
  }
}
