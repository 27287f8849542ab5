// Rounds that each have one new registry, which they kill and restart.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { errorMessage } from "@sampan/env";
import type { BackupRoundReport } from "../backup/series.ts";
import { type Answer, type Call, type Client, createClient } from "./client.ts";
import type { JobSeriesOptions, JobSeriesResult } from "./jobs.ts";
import { Disconnected } from "./requests.ts";
import { type Server, startServer } from "./server.ts";

export const password = "crash-test-password";

/** Returns the failures. An exception is also one. */
type Round = (directory: string, seed: number, notes: string[]) => Promise<string[]>;

/** The series stops at the first round that fails. */
export function seriesOf(name: string, runRound: Round) {
  return async (
    options: JobSeriesOptions,
    report: (round: BackupRoundReport) => void,
  ): Promise<JobSeriesResult> => {
    for (let round = 1; round <= options.rounds; round += 1) {
      const seed = options.seed + round - 1;
      const directory = mkdtempSync(join(tmpdir(), `sampan-${name}-`));
      const notes: string[] = [];
      const failures = await runRound(directory, seed, notes).catch((error) => [
        errorMessage(error),
      ]);
      report({ round, seed, notes, failures });
      if (failures.length > 0) return { passed: round - 1, left: directory };
      rmSync(directory, { recursive: true });
    }
    return { passed: options.rounds, left: null };
  };
}

export class Registry {
  readonly #options;
  #running: { readonly server: Server; readonly client: Client } | null = null;

  constructor(directory: string, environment: Readonly<Record<string, string>> = {}) {
    const data = join(directory, "data");
    this.#options = { data, logFile: join(directory, "server.log"), password, environment };
    mkdirSync(data, { mode: 0o700 });
  }

  async restart(): Promise<void> {
    await this.kill();
    const server = await startServer(this.#options);
    this.#running = { server, client: createClient(server.origin, password) };
    await server.ready();
  }

  get origin(): string {
    return this.#running?.server.origin ?? "";
  }

  /** Returns the exit code. */
  async stop(): Promise<number | null> {
    const code = await this.#running?.server.stop();
    await this.kill();
    return code ?? null;
  }

  async kill(): Promise<void> {
    await this.#running?.server.kill();
    this.#running?.client.close();
    this.#running = null;
  }

  /** Throws if the request fails with another status than `allowed`. */
  async send(call: Call, allowed?: number): Promise<Answer> {
    const answer = await this.#running?.client.send(call);
    if (!answer) throw new Disconnected(`${call.method} ${call.path}: no response`);
    if (answer.status < 300 || answer.status === allowed) return answer;
    throw new Error(`${call.method} ${call.path}: ${answer.status} ${answer.body}`);
  }

  /** `path` follows `/api/v2.0/`. */
  async api<Reply>(method: Call["method"], path: string, json?: object): Promise<Reply> {
    const headers = { "content-type": "application/json" };
    const sent = json && { headers, body: Buffer.from(JSON.stringify(json)) };
    const { body } = await this.send({ method, path: `/api/v2.0/${path}`, ...sent });
    return JSON.parse(body.toString() || "null");
  }
}
