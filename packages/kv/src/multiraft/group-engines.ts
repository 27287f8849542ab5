// The writes of all groups to the log engine and the data engine, their speed, and the failure that
// ends them.

import { type Clock, errorCode, IoError } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Engine, WriteBatch } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { DiskMeter } from "./disk-meter.ts";
import { appliedKey } from "./group-records.ts";
import { withPlainDeletes } from "./plain-deletes.ts";
import { ReadMeter } from "./read-meter.ts";
import type { AmendBatch } from "./state-machine.ts";

export interface GroupEnginesDeps {
  readonly clock: Clock;
  readonly logs: Engine;
  readonly data: Engine;
  readonly onFailure: (error: IoError) => void;
}

const busyMs = 5;

/** The write that tests a disk. It changes nothing, because no group has the ID 0. */
export const diskProbe: WriteBatch = createWriteBatch();
diskProbe.delete("raft", appliedKey(0));

export class GroupEngines {
  readonly #deps: GroupEnginesDeps;
  /** Serializes data writes in call order, because entries may follow a snapshot. */
  readonly #dataWrites = new Mutex();
  readonly #meters = { logs: new DiskMeter(), data: new DiskMeter() };
  readonly #readMeters: { readonly logs: ReadMeter; readonly data: ReadMeter };
  #failure: IoError | null = null;

  constructor(deps: GroupEnginesDeps) {
    this.#deps = deps;
    this.#readMeters = { logs: new ReadMeter(deps.logs), data: new ReadMeter(deps.data) };
  }

  /** The error for all requests after a failure, or null if there was none. */
  get failure(): IoError | null {
    return this.#failure;
  }

  /** The worst slow score of both engines' writes and reads. */
  get slowScore(): number {
    const { data, logs } = this.#readMeters;
    return Math.max(this.#meters.logs.score, this.#meters.data.score, logs.score, data.score);
  }

  /**
   * Updates the slow score, and probes an engine whose own writes do not show its state. The data
   * engine is probed only after slow writes, because it is not normally synced.
   */
  tick(): void {
    const { data, logs } = this.#meters;
    logs.tick();
    data.tick();
    this.#readMeters.logs.tick();
    this.#readMeters.data.tick();
    if (logs.isIdle || logs.isInDoubt) void this.guard(() => this.writeLog(diskProbe, true));
    if (data.isInDoubt) void this.guard(() => this.#write("data", diskProbe, true));
  }

  writeLog(batch: WriteBatch, sync: boolean): Promise<void> {
    return this.#write("logs", batch, sync);
  }

  writeData(batch: WriteBatch, sync: boolean, amend?: AmendBatch): Promise<void> {
    const write = () => this.#write("data", batch, sync);
    return this.#dataWrites.run(amend === undefined ? write : () => amend(batch).then(write));
  }

  untilDataWritten(): Promise<void> {
    return this.#dataWrites.run(async () => undefined);
  }

  /** A synced data write that may delete key ranges. `read` runs after it, and before the next write. */
  replaceData(batch: WriteBatch, read?: () => Promise<void>): Promise<void> {
    const { data } = this.#deps;
    return this.#dataWrites.run(async () => {
      await this.#write("data", await withPlainDeletes(data, batch), true);
      if (read !== undefined) await read();
    });
  }

  /**
   * A disk failure stops all groups on this node; the other nodes continue without it. Later work
   * is not started, because its responses would also acknowledge the lost write.
   */
  async guard(work: () => Promise<void>): Promise<void> {
    if (this.#failure !== null) return;
    try {
      await work();
    } catch (error) {
      if (!(error instanceof IoError)) throw error;
      this.fail(error);
    }
  }

  fail(error: IoError): void {
    this.#failure ??= new IoError(
      "busy",
      `this node has stopped accepting writes: ${error.message}`,
      error,
    );
    this.#deps.onFailure(error);
  }

  /** Retries while the engine is `busy`, which means that nothing was written and is temporary. */
  async #write(engine: "data" | "logs", batch: WriteBatch, sync: boolean): Promise<void> {
    const meter = this.#meters[engine];
    meter.begin(batch.bytes, sync);
    for (;;) {
      try {
        await this.#deps[engine].write(batch, { sync });
        meter.end();
        return;
      } catch (error) {
        if (errorCode(error) !== "busy") throw error;
        // A probe is not repeated, because the engine may be closed by then.
        if (batch === diskProbe) return meter.end();
        await this.#deps.clock.sleep(busyMs);
      }
    }
  }
}
