// The supernode of `sampan up`. The registry shows and operates it, but it reads from the registry, and so
// starts later.

import { ok, type Result } from "@sampan/env";
import type { NodeEnv } from "@sampan/env/node";
import type { Closers } from "../closers.ts";
import type { ColocatedDeps } from "./colocated.ts";
import type { RunningSupernode } from "./running-supernode.ts";

export interface BuiltInSupernode {
  /** Returns null until it has started, and if it is off. */
  readonly running: () => RunningSupernode | null;
  /** Returns null if it is off. The error is one line for the operator. */
  start(deps: ColocatedDeps, closers: Closers): Promise<Result<RunningSupernode | null, string>>;
}

export function createBuiltInSupernode(env: NodeEnv, isWanted: boolean): BuiltInSupernode {
  let running: RunningSupernode | null = null;
  return {
    running: () => running,
    async start(deps, closers) {
      if (!isWanted || deps.config.supernodeListen === null) return ok(null);
      // A registry without a supernode does not pay for the P2P code.
      const { openColocatedSupernode } = await import("./colocated.ts");
      const opened = await openColocatedSupernode(env, deps, closers);
      if (opened.ok) running = opened.value;
      return opened;
    },
  };
}
