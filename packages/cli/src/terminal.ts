// A command's view of its process: environment, streams and signals. Tests supply their own.

import type { LogStream } from "@sampan/env/node";

export interface Terminal {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The directory that contains /etc, /proc and other system paths. Defaults to `/`. */
  readonly root?: string;
  /** The command that starts this program, for messages. Defaults to `sampan`. */
  readonly program?: string;
  /** Writes a result to standard output. */
  out(text: string): void;
  /** Like `out`, for UTF-8 in which the caller has escaped unsafe characters. It may keep the array. */
  outBytes(bytes: Uint8Array): void;
  /** Resolves when standard output's reader has caught up. Absent if `out` buffers nothing. */
  flush?(): Promise<void>;
  /** Writes an error or progress message to standard error. */
  err(text: string): void;
  /** The same streams without escaping, for cursor movement and raw values; see output.ts. */
  readonly unescaped?: Pick<Terminal, "out" | "err">;
  /** True if standard output is a terminal rather than a pipe or a file. */
  readonly outputIsTerminal?: boolean;
  /** Reads standard input as text with LF line endings. Throws if it exceeds the limit. */
  readInput(bytesMax?: number): Promise<string>;
  /**
   * Prompts and returns the line that the user types; a secret is not echoed. Returns null if
   * standard input or standard error is not a terminal.
   */
  ask(question: string, kind: "text" | "secret"): Promise<string | null>;
  /** The destination of logs; null means standard error. */
  readonly logStream: LogStream | null;
  /** True if logs go to a terminal, where they are colored and formatted for reading. */
  readonly logIsRead: boolean;
  /** Returns the width of standard error's terminal, or null if it is not a terminal. */
  errorColumns(): number | null;
  /**
   * Returns a signal that aborts when the process is told to stop. A second stop request exits
   * immediately. SIGHUP calls `onHangUp`, or stops the process if that is null.
   */
  stopSignal(onHangUp?: (() => void) | null): AbortSignal;
  /** Calls `report` before an uncaught error ends the process with exit code 1. */
  onCrash(report: (error: unknown) => void): void;
  /** Returns unused memory to the operating system. Absent if the command shares its process. */
  releaseMemory?(): Promise<void>;
}

export const inputBytesMax = 64 * 1024;
