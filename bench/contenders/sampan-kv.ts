// A standalone Sampan node (`sampan kv up`). A store has one key mode, so raw and transactional are
// separate contenders.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import type { MemoryLimit } from "../harness/memory-limit.ts";
import { type Contender, type Running, startServer } from "../harness/process.ts";
import { type Build, ownBuild } from "./sampan.ts";

export interface StoreSetup {
  /** Defaults to this tree's. */
  readonly build?: Build;
  /** Applies to each process. */
  readonly memoryLimit?: MemoryLimit;
}

/** Its `url` is PD's. */
export interface StandaloneNode extends Running {
  readonly storeUrl: string;
  readonly statusUrl: string;
}

interface StandaloneContender extends Contender {
  start(directory: string): Promise<StandaloneNode>;
}

export function createSampanKv(
  kind: "raw" | "transactional",
  { build = ownBuild, memoryLimit }: StoreSetup = {},
): StandaloneContender {
  return {
    name: kind,
    missing: () => null,
    start: async (directory) => {
      const data = join(directory, kind);
      mkdirSync(data, { recursive: true });
      const [pd, store, status] = [await freeAddress(), await freeAddress(), await freeAddress()];
      const server = await startServer({
        name: kind,
        file: process.execPath,
        directory: data,
        args: [build.program, "kv", "up"],
        env: {
          ...build.settings,
          SAMPAN_DATA: join(data, "data"),
          SAMPAN_PD_LISTEN: pd,
          SAMPAN_STORE_LISTEN: store,
          SAMPAN_STATUS_LISTEN: status,
          SAMPAN_LOG_LEVEL: "warn",
        },
        memoryLimit,
        url: `http://${pd}`,
        readyPath: "/pd/api/v1/version",
      });
      return { ...server, storeUrl: `http://${store}`, statusUrl: `http://${status}` };
    },
  };
}
