// Runs `sampan up` on free ports, and other commands, inside the test process.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { main } from "../main.ts";
import { createTestTerminal, type TestTerminal } from "./terminal.ts";

export const password = "correct-horse-battery";

export interface Running {
  readonly terminal: TestTerminal;
  readonly url: string;
  readonly adminUrl: string;
  /** Stops the server and returns its exit code. */
  stop(): Promise<number>;
}

/** Hooks run in the order in which they were added, but a server must stop before its files go. */
const stops = new WeakMap<TestContext, readonly Running["stop"][]>();

export async function createDirectory(context: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "sampan-up-"));
  context.after(async () => {
    for (const stop of stops.get(context) ?? []) await stop();
    await rm(directory, { recursive: true });
  });
  return directory;
}

/** Starts a server on free ports. `environment` overrides the test defaults. */
export async function up(
  context: TestContext,
  data: string,
  environment: Readonly<Record<string, string>> = {},
): Promise<Running> {
  const terminal = createTestTerminal({
    environment: {
      SAMPAN_DATA: data,
      SAMPAN_LISTEN: "127.0.0.1:0",
      SAMPAN_ADMIN_LISTEN: "127.0.0.1:0",
      SAMPAN_ADVISORY_FEED: "off",
      ...environment,
    },
  });
  const ended = main(["up"], terminal);
  const stop = async (): Promise<number> => {
    terminal.stop();
    return await ended;
  };
  context.after(stop);
  stops.set(context, [...(stops.get(context) ?? []), stop]);
  const failed = ended.then(() => {
    throw new Error(`the server ended: ${terminal.errors()}${terminal.logs()}`);
  });
  await Promise.race([terminal.printed("Stop with Ctrl-C."), failed]);
  failed.catch(() => undefined);
  const [url = "", adminUrl = ""] = terminal.output().match(/http:\/\/[^\s/]+/g) ?? [];
  return { terminal, url, adminUrl, stop };
}

export async function run(
  argv: readonly string[],
  given: Parameters<typeof createTestTerminal>[0],
) {
  const terminal = createTestTerminal(given);
  const code = await main(argv, terminal);
  return { code, out: terminal.output(), err: terminal.errors(), log: terminal.logs() };
}
