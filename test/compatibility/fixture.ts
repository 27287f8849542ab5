// Unpacks an archive of data/ into a sandbox, and sets the clock of its servers.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { NodeEnv } from "@sampan/env/node";
import { run } from "../harness/command.ts";
import type { Reviver } from "./contains.ts";
import { createPatientClock } from "./patient-clock.ts";
import { compatibilityDirectory } from "./released-names.ts";
import { createQuietEnv, createSandbox, type Sandbox } from "./sandbox.ts";

export interface Fixture {
  readonly sandbox: Sandbox;
  /** The archive's top directory. */
  readonly path: string;
  /** Parses a JSON file of the archive. */
  read<T>(file: string, reviver?: Reviver): Promise<T>;
  /** Each server needs its own. They share one clock. */
  createEnv(): NodeEnv;
  /** Gives the servers' time to a command, which creates its own clock. */
  withClock<T>(command: () => Promise<T>): Promise<T>;
}

/** The data has schedules and expiry times, so the clock starts `downtimeMs` after it was written. */
export async function openFixture(
  context: TestContext,
  name: string,
  downtimeMs = 60_000,
): Promise<Fixture> {
  const sandbox = await createSandbox(context);
  const archive = join(compatibilityDirectory, "data", `${name}.tar.gz`);
  await run("tar", ["-xzf", archive, "--no-same-owner", "-C", sandbox.directory]);
  const path = join(sandbox.directory, name);
  const read: Fixture["read"] = async (file, reviver) =>
    JSON.parse(await readFile(join(path, file), "utf8"), reviver);
  const { madeAt } = await read<{ madeAt: string }>("expected.json");
  const stopped = new AbortController();
  context.after(() => stopped.abort());
  const startMs = Date.parse(madeAt) + downtimeMs;
  const clock = createPatientClock(createQuietEnv().clock, startMs, stopped.signal);
  const withClock: Fixture["withClock"] = (command) => {
    const now = context.mock.method(Date, "now", clock.now);
    return command().finally(() => now.mock.restore());
  };
  return { sandbox, path, read, withClock, createEnv: () => ({ ...createQuietEnv(), clock }) };
}
