// A store's data engine and Raft log engine on one disk. They fail together, but in a crash each
// loses its unsynced writes independently.

import type { Env, Random } from "@sampan/env";
import {
  createMemoryEngine,
  type MemoryEngine,
  type MemoryEngineOptions,
} from "@sampan/kv/engine/memory";
import type { Disk } from "../machine.ts";

export class DualEngineDisk implements Disk<DualEngineDisk> {
  readonly data: MemoryEngine;
  readonly logs: MemoryEngine;

  private constructor(data: MemoryEngine, logs: MemoryEngine) {
    this.data = data;
    this.logs = logs;
  }

  static create(env: Env, options: MemoryEngineOptions): DualEngineDisk {
    return new DualEngineDisk(createMemoryEngine(env, options), createMemoryEngine(env, options));
  }

  crash(random: Random, env: Env): DualEngineDisk {
    return new DualEngineDisk(this.data.crash(random, env), this.logs.crash(random, env));
  }

  reopen(env: Env): DualEngineDisk {
    return new DualEngineDisk(this.data.reopen(env), this.logs.reopen(env));
  }

  /** Takes a snapshot of the disk. It can be called only once. */
  async copy(): Promise<DualEngineDisk> {
    await Promise.all([this.data.checkpoint("copy"), this.logs.checkpoint("copy")]);
    return new DualEngineDisk(this.data.openCheckpoint("copy"), this.logs.openCheckpoint("copy"));
  }

  failNextWrite(code: "busy" | "disk-full" | "io"): void {
    this.data.failNextWrite(code);
    this.logs.failNextWrite(code);
  }

  setDelay(delayMsMax: number): void {
    this.data.setDelay(delayMsMax);
    this.logs.setDelay(delayMsMax);
  }

  /**
   * Delays the writes to the log, to the data or to both. Returns the function that ends the delay.
   */
  stall(ms: number, random: Random): () => void {
    const engines = [[this.logs], [this.data]][random.int(4)] ?? [this.logs, this.data];
    for (const engine of engines) engine.stall(ms);
    return () => {
      for (const engine of engines) engine.stall(0);
    };
  }

  /** Returns the function that lets the reads go on. */
  stallReads(stallMs: number): () => void {
    const stall = (ms: number): void => {
      for (const engine of [this.logs, this.data]) engine.stall(ms, "reads");
    };
    stall(stallMs);
    return () => stall(0);
  }

  async close(): Promise<void> {
    await Promise.all([this.data.close(), this.logs.close()]);
  }
}
