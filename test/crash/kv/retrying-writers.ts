// Writers that use the production client and read back each write. Any error is a failure.

import { setTimeout as sleep } from "node:timers/promises";
import { type Env, errorMessage } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { createGrpcTransport, type KvClient, openClient } from "@sampan/kv/client";
import type { LocalCluster } from "./cluster.ts";

interface WritersOptions {
  /** The number of keys, a multiple of the number of writers so that each key has one writer. */
  readonly rows: number;
  /** Each writer's pause between writes. */
  readonly pauseMs: number;
}

const writers = 4;
const retryTimeoutMs = 30_000;

export class RetryingWriters {
  readonly client: KvClient;
  readonly #options: WritersOptions;
  /** The last acknowledged value of each key. */
  readonly #written = new Map<string, Buffer>();
  readonly #failures: string[];
  #running: Promise<void>[] = [];
  #isOver = false;
  longestMs = 0;

  private constructor(client: KvClient, failures: string[], options: WritersOptions) {
    this.#options = options;
    this.client = client;
    this.#failures = failures;
  }

  static async open(
    { endpoints }: LocalCluster,
    failures: string[],
    writing: WritersOptions,
  ): Promise<RetryingWriters> {
    const log = { level: "error", format: "json", stream: process.stderr } as const;
    const env: Env = createNodeEnv({ service: "crash-kv", log });
    const options = { endpoints, retryTimeoutMs, keyspace: "DEFAULT" };
    const client = await openClient(env, { transport: createGrpcTransport() }, options);
    return new RetryingWriters(client, failures, writing);
  }

  async fill(): Promise<void> {
    const value = Buffer.alloc(100, "v");
    await Promise.all(
      Array.from({ length: 50 }, async (_, lane) => {
        for (let row = lane; row < this.#options.rows; row += 50) {
          await this.client.raw.put(Buffer.from(`row/${row}`), value);
          this.#written.set(`row/${row}`, value);
        }
      }),
    );
  }

  start(): void {
    this.#running = Array.from({ length: writers }, (_, writer) => this.#write(writer));
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#running);
  }

  /** Checks that every key has its last acknowledged value. Call it after `stop`. */
  async checkAll(): Promise<void> {
    for (const [key, value] of this.#written) {
      const found = await this.client.raw.get(key);
      if (found?.equals(value) !== true) this.#failures.push(`${key}: a write was lost`);
    }
  }

  async close(): Promise<void> {
    await this.stop();
    await this.client.close();
  }

  async #write(writer: number): Promise<void> {
    const { pauseMs, rows } = this.#options;
    for (let count = 0; !this.#isOver; count += 1) {
      const key = Buffer.from(`row/${(count * writers + writer) % rows}`);
      const value = Buffer.from(`${writer}/${count}`);
      const beganMs = performance.now();
      try {
        await this.client.raw.put(key, value);
        this.#written.set(`${key}`, value);
        const found = await this.client.raw.get(key);
        if (found?.equals(value) !== true) this.#failures.push(`${key}: another value was read`);
      } catch (error) {
        this.#failures.push(`a retrying client failed: ${errorMessage(error)}`);
        return;
      }
      this.longestMs = Math.max(this.longestMs, performance.now() - beganMs);
      if (pauseMs > 0) await sleep(pauseMs);
    }
  }
}
