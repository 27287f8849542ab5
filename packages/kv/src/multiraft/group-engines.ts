// The writes of all groups to the log engine and the data engine, and the failure that ends them.

import { type Clock, errorCode, IoError } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Engine, WriteBatch } from "../engine/engine.ts";
import { withPlainDeletes } from "./plain-deletes.ts";

export interface GroupEnginesDeps {
  readonly clock: Clock;
  readonly logs: Engine;
  readonly data: Engine;
  readonly onFailure: (error: IoError) => void;
}

const busyMs = 5;

export class GroupEngines {
  readonly #deps: GroupEnginesDeps;
  /** Serializes data writes in call order, because entries may follow a snapshot. */
  readonly #dataWrites = new Mutex();
  #failure: IoError | null = null;

  constructor(deps: GroupEnginesDeps) {
    this.#deps = deps;
  }

  /** The error for all requests after a failure, or null if there was none. */
  get failure(): IoError | null {
    return this.#failure;
  }

  writeLog(batch: WriteBatch, sync: boolean): Promise<void> {
    return this.#write(this.#deps.logs, batch, sync);
  }

  writeData(batch: WriteBatch, sync: boolean): Promise<void> {
    return this.#dataWrites.run(() => this.#write(this.#deps.data, batch, sync));
  }

  /** A synced data write that may delete key ranges. */
  replaceData(batch: WriteBatch): Promise<void> {
    const { data } = this.#deps;
    return this.#dataWrites.run(async () => {
      await this.#write(data, await withPlainDeletes(data, batch), true);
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
  async #write(engine: Engine, batch: WriteBatch, sync: boolean): Promise<void> {
    for (;;) {
      try {
        await engine.write(batch, { sync });
        return;
      } catch (error) {
        if (errorCode(error) !== "busy") throw error;
        await this.#deps.clock.sleep(busyMs);
      }
    }
  }
}
