// A terminal for running the real command line inside a test.

import assert from "node:assert/strict";
import { main, type Terminal } from "sampan";
import { waitFor } from "../harness/wait.ts";

const unreachableCode = 3;

export interface RecordingTerminal extends Terminal {
  readonly stdout: string[];
  readonly stderr: string[];
}

export function createRecordingTerminal(
  environment: Terminal["environment"] = {},
): RecordingTerminal {
  const stdout: string[] = [];
  const stderr: string[] = [];
  return {
    stdout,
    stderr,
    // Commands find none of this machine's logins and configuration.
    environment: { HOME: "/nonexistent", XDG_RUNTIME_DIR: "/nonexistent", ...environment },
    root: "/nonexistent",
    out: (text) => void stdout.push(text),
    outBytes: (bytes) => void stdout.push(Buffer.from(bytes).toString()),
    err: (text) => void stderr.push(text),
    readInput: async () => "",
    ask: async () => null,
    logStream: { write: () => undefined },
    logIsRead: false,
    errorColumns: () => null,
    stopSignal: () => new AbortController().signal,
    onCrash: () => undefined,
  };
}

/** Runs a command that must succeed, and returns its standard output. */
export async function sampan(
  args: readonly string[],
  environment: Terminal["environment"] = {},
): Promise<string> {
  const terminal = createRecordingTerminal(environment);
  assert.equal(await main(args, terminal), 0, [...terminal.stderr, ...terminal.stdout].join(""));
  return terminal.stdout.join("");
}

/** Runs `sampan kv`. A command waits only seconds for PD, so it is repeated until it gets through. */
export function sampanKv(
  pd: string,
  args: readonly string[],
  environment: Terminal["environment"] = {},
  stop: AbortSignal = new AbortController().signal,
): Promise<string> {
  return waitFor(`PD to respond to sampan kv ${args.join(" ")}`, async () => {
    const terminal = { ...createRecordingTerminal(environment), stopSignal: () => stop };
    const code = await main(["kv", ...args, "--pd", pd], terminal);
    if (code === unreachableCode) return null;
    assert.equal(code, 0, terminal.stderr.join(""));
    return terminal.stdout.join("");
  });
}
