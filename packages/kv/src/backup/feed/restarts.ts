// Detects that a cluster may have restarted as a whole, which it must do to return to disk snapshots.

import { setMaxListeners } from "node:events";
import { type Env, IoError } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { Feed } from "../../proto/feedpb.ts";
import { type FeedAccess, listStores } from "./follow-cluster.ts";

/** How long a check waits for every store, and how many times as long for enough of them. */
const waitMs = 500;
const waitsMax = 30;

export class RestartDetector {
  readonly #env: Env;
  readonly #access: FeedAccess;
  #bootIds: readonly string[] = [];

  constructor(env: Env, access: FeedAccess) {
    this.#env = env;
    this.#access = access;
  }

  /**
   * Returns false if at least half of the processes that answered the last call still run. The first
   * call returns true. Throws `IoError` if no store answers.
   */
  async mayHaveRestarted(): Promise<boolean> {
    const before = this.#bootIds;
    const found = new Set<string>();
    const halfRemains = () => before.filter((id) => found.has(id)).length * 2 >= before.length;
    const calls = new AbortController();
    setMaxListeners(0, calls.signal);
    const addresses = await listStores(this.#env, this.#access, calls.signal);
    const answers = Promise.allSettled(
      addresses.map(async (address) => {
        found.add(await this.#identify(address, calls.signal));
      }),
    );
    for (let waits = 0; waits < waitsMax; waits++) {
      const isComplete = (await waitAtMost(this.#env, waitMs, answers)) !== null;
      if (isComplete || (found.size > 0 && halfRemains())) break;
    }
    calls.abort();
    if (found.size === 0) throw new IoError("unavailable", "no store responds");
    this.#bootIds = [...found];
    return before.length === 0 || !halfRemains();
  }

  async #identify(address: string, signal: AbortSignal): Promise<string> {
    const connection = this.#access.transport.connect(address);
    try {
      const { bootId } = await connection.client(Feed).Identify({}, { signal });
      return Buffer.from(bootId).toString("hex");
    } finally {
      connection.close();
    }
  }
}
