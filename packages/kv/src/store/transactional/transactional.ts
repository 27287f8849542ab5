// The store's transactional commands (TiKV's storage/txn/commands), built on core's actions.

import type { Commands } from "../commands.ts";
import { type ResponseLimits, responseLimitsDefault } from "../response-limits.ts";
import type { KeyWriter } from "./key-writer.ts";
import { createLockCommands } from "./lock-commands.ts";
import { createPessimisticCommands } from "./pessimistic-commands.ts";
import { createRangeCommands } from "./range-commands.ts";
import { createReadCommands } from "./read-commands.ts";
import { createResolveCommands } from "./resolve-commands.ts";
import { createWriteCommands } from "./write-commands.ts";

/** All transactional requests of a store must go through the same `KeyWriter`. */
export function createTransactionalCommands(
  store: KeyWriter,
  limits: ResponseLimits = responseLimitsDefault,
): Commands {
  return {
    ...createReadCommands(store, limits),
    ...createWriteCommands(store),
    ...createPessimisticCommands(store),
    ...createResolveCommands(store),
    ...createLockCommands(store),
    ...createRangeCommands(store),
  };
}
