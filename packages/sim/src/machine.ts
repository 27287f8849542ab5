// A simulated machine with one disk and one process. It boots, crashes and restarts; each boot
// starts a new life, with a new process of the world. The simulation supplies the program.

import { type Env, errorMessage, type Random } from "@sampan/env";
import type { SimulatedProcess, SimulatedWorld } from "@sampan/env/simulated";
import { isDiskError } from "./faults/disk-errors.ts";
import type { Faults } from "./faults/faults.ts";
import type { Fault, PlannedFault } from "./faults/plan.ts";

/** The state that survives a restart: one `MemoryEngine`, or several that fail together. */
export interface Disk<Own> {
  crash(random: Random, env: Env): Own;
  reopen(env: Env): Own;
  failNextWrite(code: "busy" | "disk-full" | "io"): void;
  setDelay(delayMsMax: number): void;
  close(): Promise<void>;
}

export interface MachineParts<Own extends Disk<Own>> {
  /** Distinguishes machines if there are several. */
  readonly name?: string;
  /** Returns the disk for the first boot. */
  firstEngine(env: Env): Own;
  /** Starts the program. After a disk error the machine crashes and boots again. */
  boot(env: Env, engine: Own): Promise<Running>;
  /** Discards any other unsynced state at a power loss. */
  onCrash(): void;
  readonly faults: Faults;
  problem(text: string): void;
}

export interface Running {
  /** Gracefully stops what `boot` started. The engine is closed afterwards. */
  stop(): Promise<void>;
}

/** The delay after a failed boot. */
const bootAgainMs = 100;

export class Machine<Own extends Disk<Own>> {
  readonly #world: SimulatedWorld;
  readonly #parts: MachineParts<Own>;
  readonly #delayMsMax: number;
  #process: SimulatedProcess;
  #engine: Own;
  #running: Running | null = null;
  #lives = 1;
  /** The error of the wall clock, which persists across restarts. */
  #wallOffsetMs = 0;
  #isCalm = false;
  #isDiskBroken = false;
  #onUp: (() => void)[] = [];

  /** Without a fault, each write and sync takes up to `delayMsMax`. */
  constructor(world: SimulatedWorld, parts: MachineParts<Own>, delayMsMax: number) {
    this.#world = world;
    this.#parts = parts;
    this.#delayMsMax = delayMsMax;
    this.#process = world.process(`${parts.name ?? "machine"}-1`);
    this.#engine = parts.firstEngine(this.#process.env);
    this.#engine.setDelay(delayMsMax);
  }

  get name(): string {
    return this.#parts.name ?? "machine";
  }

  get lives(): number {
    return this.#lives;
  }

  /** The disk of the current life. */
  get disk(): Own {
    return this.#engine;
  }

  start(): void {
    this.#startIn(0);
  }

  #boot(): void {
    const process = this.#process;
    this.#parts.boot(process.env, this.#engine).then(
      (running) => this.#up(running),
      (error: unknown) => this.#bootFailed(error),
    );
  }

  /** True if the machine is up and has had no permanent write failure since it booted. */
  get isWritable(): boolean {
    return this.isUp && !this.#isDiskBroken;
  }

  get isUp(): boolean {
    return this.#running !== null;
  }

  /** Resolves as soon as the machine is up. */
  async up(): Promise<void> {
    if (this.#running !== null) return;
    await new Promise<void>((resolve) => this.#onUp.push(resolve));
  }

  apply({ fault, atMs }: PlannedFault): void {
    const name = this.#parts.name ?? "the machine";
    const isEnabled = this.#parts.faults.plan(`${fault.type} of ${name} at ${atMs.toFixed(0)} ms`);
    this.#later(atMs, () => {
      if (isEnabled) this.#inject(fault);
    });
  }

  /** The machine boots from `disk`, which may be an earlier copy of its own. */
  crash(downMs: number, disk: Own = this.#engine): void {
    this.#process.kill();
    this.#running = null;
    this.#parts.onCrash();
    this.#nextLife();
    this.#engine = disk.crash(this.#world.env.random, this.#process.env);
    this.#startIn(downMs);
  }

  /**
   * Restarts gracefully. Crashes instead if the machine is not up yet or the stop hits a disk
   * error.
   */
  async restart(downMs: number): Promise<void> {
    const running = this.#running;
    const life = this.#lives;
    if (running === null) return this.crash(downMs);
    this.#running = null;
    try {
      await running.stop();
      await this.#engine.close();
    } catch (error) {
      if (!isDiskError(error)) throw error;
      this.#world.trace(`stop failed ${error.code}`);
      if (life === this.#lives) this.crash(downMs);
    }
    if (life !== this.#lives) return;
    this.#process.kill();
    this.#nextLife();
    this.#engine = this.#engine.reopen(this.#process.env);
    this.#startIn(downMs);
  }

  /** Steps the wall clock to this far ahead of the true time. */
  setClockError(errorMs: number): void {
    this.#process.jumpWallClock(errorMs - this.#wallOffsetMs);
    this.#wallOffsetMs = errorMs;
  }

  /** Suspends the process. Its timers fire when it resumes. */
  pause(forMs: number): void {
    this.#process.pause(forMs);
  }

  /** Stops injecting faults. A disk that has already failed recovers at the next boot. */
  calm(): void {
    this.#isCalm = true;
    this.#engine.setDelay(this.#delayMsMax);
  }

  #inject(fault: Fault): void {
    this.#parts.faults.add(fault.type);
    this.#process.env.log.info("fault", fault);
    const life = this.#lives;
    switch (fault.type) {
      case "crash":
        this.crash(fault.downMs);
        break;
      case "restart":
        this.#restartOrReport(fault.downMs);
        break;
      case "hang":
        this.pause(fault.forMs);
        break;
      case "busy":
        this.#engine.failNextWrite("busy");
        break;
      case "clock-jump":
        this.setClockError(this.#wallOffsetMs + fault.byMs);
        break;
      case "slow-disk":
        this.#engine.setDelay(fault.delayMsMax);
        this.#later(fault.forMs, () => this.#engine.setDelay(this.#delayMsMax));
        break;
      case "write-failure":
        this.#isDiskBroken = true;
        this.#engine.failNextWrite(fault.code);
        this.#later(fault.forMs, () => {
          if (life !== this.#lives) return;
          if (fault.healedBy === "crash") this.crash(0);
          else this.#restartOrReport(0);
        });
        break;
    }
  }

  #later(ms: number, happen: () => void): void {
    this.#world.env.clock.timer(ms, () => {
      if (!this.#isCalm) happen();
    });
  }

  #restartOrReport(downMs: number): void {
    this.restart(downMs).catch((error: unknown) => {
      this.#parts.problem(`graceful stop failed: ${errorMessage(error)}`);
      this.crash(0);
    });
  }

  /** Boots after `downMs`, unless another crash comes first. */
  #startIn(downMs: number): void {
    const life = this.#lives;
    this.#world.env.clock.timer(downMs, () => {
      if (life === this.#lives) this.#boot();
    });
  }

  #nextLife(): void {
    this.#isDiskBroken = false;
    this.#lives += 1;
    this.#process = this.#world.process(`${this.name}-${this.#lives}`);
    this.#process.jumpWallClock(this.#wallOffsetMs);
  }

  #up(running: Running): void {
    this.#running = running;
    for (const resolve of this.#onUp.splice(0)) resolve();
  }

  #bootFailed(error: unknown): void {
    if (isDiskError(error)) {
      this.#world.trace(`boot failed ${error.code}`);
      this.crash(bootAgainMs);
      return;
    }
    this.#parts.problem(`the machine failed to boot: ${errorMessage(error)}`);
  }
}
