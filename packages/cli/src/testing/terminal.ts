// An in-memory Terminal that supplies input, records output and can stop the command.

import { EventEmitter, once } from "node:events";
import type { Terminal } from "../terminal.ts";

export interface TestTerminal extends Terminal {
  readonly output: () => string;
  readonly errors: () => string;
  readonly logs: () => string;
  /** Resolves when the output contains `part`. */
  printed(part: string): Promise<void>;
  stop(): void;
}

export interface TestTerminalOptions {
  readonly environment?: Readonly<Record<string, string>>;
  /** The default does not exist, so commands find none of this machine's configuration. */
  readonly root?: string;
  readonly input?: string;
  /** The user's replies to prompts, in order. If unset, the terminal is not interactive. */
  readonly answers?: readonly string[];
  /** Runs while a prompt waits for its reply. */
  readonly whileAsking?: () => Promise<unknown>;
}

export function createTestTerminal(options: TestTerminalOptions = {}): TestTerminal {
  const said = { out: "", err: "", log: "" };
  const stopping = new AbortController();
  const written = new EventEmitter();
  const answers = options.answers?.slice();
  const out = (text: string): void => {
    said.out += text;
    written.emit("written");
  };
  return {
    // This home directory has no Docker or podman logins.
    environment: { HOME: "/nonexistent", XDG_RUNTIME_DIR: "/nonexistent", ...options.environment },
    root: options.root ?? "/nonexistent",
    out,
    outBytes: (bytes) => out(Buffer.from(bytes).toString()),
    err: (text) => {
      said.err += text;
    },
    readInput: async () => options.input ?? "",
    ask: async (question) => {
      if (answers === undefined) return null;
      said.err += question;
      await options.whileAsking?.();
      return answers.shift() ?? "";
    },
    logStream: {
      write: (text) => {
        said.log += text;
      },
    },
    logIsRead: false,
    errorColumns: () => null,
    stopSignal: () => stopping.signal,
    onCrash: () => undefined,
    output: () => said.out,
    errors: () => said.err,
    logs: () => said.log,
    async printed(part) {
      while (!said.out.includes(part)) await once(written, "written");
    },
    stop: () => stopping.abort(),
  };
}
