// Registers: clients read, write, delete and swap single keys. The history must be linearizable.
// A write that the network delivers again is a second operation, from its arrival to its own response.

import { errorMessage } from "@sampan/env";
import {
  checkLinearizability,
  type RegisterAction,
  type RegisterOperation,
} from "../checkers/index.ts";
import type { Client, StepResult, Workload } from "./workload.ts";

/** Called when a duplicate of a write arrives. A rejected one has no effect, and null means unknown. */
export type OnDuplicate = (outcome: Promise<RegisterAction | "rejected" | null>) => void;

export interface RegisterClient {
  /** Returns the action with the value that it found, or null if the outcome is unknown. */
  act(
    key: string,
    action: RegisterAction,
    onDuplicate: OnDuplicate,
  ): Promise<RegisterAction | null>;
}

export interface RegistersOptions {
  readonly keys: number;
  /** The number of steps in ten that write. */
  readonly writesOfTen: number;
  readonly hasSwaps: boolean;
}

/**
 * After this many operations the workload switches to new keys, so histories are quick to check.
 */
const operationsPerKey = 100;
/** Unacknowledged operations are limited too, because each may take effect at any time or never. */
const unansweredPerKey = 12;

type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

export class Registers implements Workload<RegisterClient> {
  readonly name = "registers";
  readonly #options: RegistersOptions;
  readonly #history: Mutable<RegisterOperation>[] = [];
  readonly #newest = new Map<string, string | null>();
  readonly #problems: string[] = [];
  #moment = 0;
  /** The current set of keys. The next two counters apply to it. */
  #generation = 0;
  #begun = 0;
  #unanswered = 0;

  constructor(options: RegistersOptions) {
    this.#options = options;
  }

  async setUp(): Promise<void> {}

  async step(client: Client<RegisterClient>, isQuiet: boolean): Promise<StepResult> {
    const { random } = client.env;
    const { keys, writesOfTen } = this.#options;
    this.#leaveLongHistories();
    const key = `${this.#generation}.${random.int(keys)}`;
    const isWriting = !isQuiet && random.int(10) < writesOfTen;
    return this.#act(
      client,
      key,
      isWriting ? this.#draw(key, random) : { type: "read", found: null },
    );
  }

  async check(client: Client<RegisterClient>): Promise<readonly string[]> {
    const keys = new Set(this.#history.map(({ key }) => key));
    for (const key of keys) await this.#act(client, key, { type: "read", found: null });
    const problems = [...this.#problems, ...checkLinearizability(this.#history)];
    return problems.map((wrong) => `registers: ${wrong}`);
  }

  #leaveLongHistories(): void {
    const { keys } = this.#options;
    const isShort = this.#begun < keys * operationsPerKey;
    if (isShort && this.#unanswered < keys * unansweredPerKey) return;
    this.#generation += 1;
    this.#begun = 0;
    this.#unanswered = 0;
  }

  #draw(key: string, random: Client<unknown>["env"]["random"]): RegisterAction {
    const value = random.int(5) === 0 ? null : `${this.#moment}`;
    if (!this.#options.hasSwaps || random.int(2) === 0) return { type: "write", value };
    // Usually expect the last known value, so that the swap can succeed.
    const expected = random.int(4) === 0 ? null : (this.#newest.get(key) ?? null);
    return { type: "swap", expected, value };
  }

  async #act(
    { target }: Client<RegisterClient>,
    key: string,
    action: RegisterAction,
  ): Promise<StepResult> {
    const onDuplicate: OnDuplicate = (outcome) => {
      this.#record(key, action, () => outcome).catch((error: unknown) => {
        this.#problems.push(`a duplicate failed: ${errorMessage(error)}`);
      });
    };
    return this.#record(key, action, () => target.act(key, action, onDuplicate));
  }

  async #record(
    key: string,
    action: RegisterAction,
    run: () => Promise<RegisterAction | "rejected" | null>,
  ): Promise<StepResult> {
    const operation: Mutable<RegisterOperation> = {
      key,
      action,
      beganAt: this.#tick(),
      endedAt: null,
    };
    this.#history.push(operation);
    this.#begun += 1;
    const done = await run();
    if (done === "rejected") {
      this.#history.splice(this.#history.lastIndexOf(operation), 1);
      return { operation: action.type, outcome: done };
    }
    if (done === null) {
      this.#unanswered += 1;
      return { operation: action.type, outcome: "unknown" };
    }
    operation.action = done;
    operation.endedAt = this.#tick();
    this.#newest.set(key, done.type === "write" ? done.value : (done.found ?? null));
    return { operation: action.type, outcome: "done" };
  }

  #tick(): number {
    this.#moment += 1;
    return this.#moment;
  }
}
