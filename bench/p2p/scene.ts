// The network, directory and servers of one round. If the round fails or a server exits, the logs of
// all servers are kept. SAMPAN_BENCH_LOGS=DIR keeps those of every round.

import { cpSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Links } from "./bound.ts";
import { createStar } from "./star.ts";
import type { Blob, Stage } from "./way.ts";

interface StageOptions {
  /** The run's directory, in which the round creates its own. */
  readonly directory: string;
  readonly links: Links;
}

export interface SceneOptions extends StageOptions {
  readonly blob: Blob;
  readonly warmUps: readonly Blob[];
}

/** A client can fail just before the exit of its server is reported. */
const exitReportMs = 500;

export async function withScene<Options extends StageOptions, Value>(
  options: Options,
  run: (scene: Options & Stage) => Promise<Value>,
): Promise<Value> {
  const directory = mkdtempSync(join(options.directory, "round-"));
  const logs = join(directory, "logs");
  mkdirSync(logs);
  const chosen = process.env["SAMPAN_BENCH_LOGS"];
  const kept = join(chosen ?? tmpdir(), `sampan-logs-${basename(directory)}`);
  const star = createStar(options.links);
  const exits: string[] = [];

  const start: Stage["start"] = (host, name, [file = "", ...args], settings = {}) => {
    const logFile = join(logs, `${name}.log`);
    const child = host.launch(file, args, { environment: settings, logFile }).process;
    child.once("exit", (code, signal) => exits.push(`${name} exited with ${signal ?? code}`));
    if (child.pid === undefined) throw new Error(`cannot start ${name}`);
    return child.pid;
  };
  const interrupt = () => {
    star.remove();
    rmSync(options.directory, { recursive: true, force: true });
    process.exit(130);
  };

  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  try {
    const value = await run({ ...options, star, directory, start });
    if (exits.length > 0) throw new Error("a server exited during the round");
    if (chosen !== undefined) cpSync(logs, kept, { recursive: true });
    return value;
  } catch (cause) {
    await sleep(exitReportMs);
    cpSync(logs, kept, { recursive: true });
    throw new Error(["the round failed", ...exits, `logs are in ${kept}`].join("; "), { cause });
  } finally {
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
    star.remove();
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
