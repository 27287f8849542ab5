// `sampan agent setup --until-stopped --after FILE`. During an upgrade, a node has two such processes,
// and the mirror must stay configured until the last one stops. Each holds a shared lock on the
// file's directory, so one that gets the exclusive lock is alone.

import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { errorCode } from "@sampan/env";
import { type KernelLock, lockInKernel } from "@sampan/server/kernel-lock";
import type { Terminal } from "../terminal.ts";
import { type FilePlan, readWritten, restoreFile, writeManagedFile } from "./managed-file.ts";

const pollMs = 500;

export interface SharedSetup {
  readonly file: FilePlan;
  readonly notes: readonly string[];
  /** The file that exists once this process's agent has taken over. */
  readonly after: string;
}

/** Runs until `stop` aborts. */
export async function shareSetup(
  terminal: Terminal,
  { file, notes, after }: SharedSetup,
  stop: AbortSignal,
): Promise<void> {
  const share = new Share(dirname(file.path));
  // A process of 0.3.0 holds no lock, and never writes again. Its change is left to it.
  let isResponsible = (await share.ifAlone(async () => true)) === null;
  await share.take();
  terminal.out(`waiting for ${after}\n`);
  let written: string | null = null;
  let previous = await readWritten(file.path);
  const write = async (): Promise<void> => {
    const isNew = await writeManagedFile(file);
    terminal.out(`${isNew ? "wrote" : "already up to date:"} ${file.path}\n`);
    if (written === null) terminal.out(`${notes.join("\n")}\n`);
    written = await readWritten(file.path);
    // The directory may be a new one.
    if (isNew) share.release();
  };
  try {
    while (!stop.aborted) {
      const found = await readWritten(file.path);
      // A process of 0.3.0 undoes its change in several steps, so this one acts on the second sight.
      if (existsSync(after) && found === previous) {
        isResponsible = true;
        if (written === null || found === null) await write();
        // Another process has set another address, and may have stopped since.
        else if (found !== written) await share.ifAlone(write);
      }
      previous = found;
      await share.take();
      await sleep(pollMs, null, { signal: stop }).catch(() => undefined);
    }
    const done = isResponsible ? await share.ifAlone(() => restoreFile(file.path)) : null;
    terminal.out(done === null ? `left ${file.path} as it is\n` : `${done} ${file.path}\n`);
  } finally {
    share.release();
  }
}

/** This process's share of the lock on a directory, which need not exist yet. */
class Share {
  readonly #directory: string;
  #lock: KernelLock | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Takes the share unless it is held. It fails while another process is in `ifAlone`. */
  async take(): Promise<void> {
    if (this.#lock === null || this.#lock.type === "busy") this.#lock = await this.#tryLock(true);
  }

  release(): void {
    if (this.#lock?.type === "held") this.#lock.release();
    this.#lock = null;
  }

  /** Gives up the share, and runs `work` unless another process has one. Returns null if it has. */
  async ifAlone<Value>(work: () => Promise<Value>): Promise<Value | null> {
    this.release();
    const lock = await this.#tryLock(false);
    if (lock?.type === "busy") return null;
    try {
      return await work();
    } finally {
      if (lock?.type === "held") lock.release();
    }
  }

  /** Returns null if the directory does not exist. */
  async #tryLock(isShared: boolean): Promise<KernelLock | null> {
    return await lockInKernel(this.#directory, { isShared }).catch((error: unknown) => {
      if (errorCode(error) === "ENOENT") return null;
      throw error;
    });
  }
}
