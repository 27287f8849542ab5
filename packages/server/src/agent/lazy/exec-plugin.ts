// Runs a Kubernetes plugin that prints a credential.

import { type ExecFileException, execFile } from "node:child_process";
import { promisify } from "node:util";
import { parseJson } from "./auths.ts";

export interface Plugin {
  readonly apiVersion: string;
  readonly command: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null;
}

/** The kubelet's limit for a credential provider. */
const timeoutMs = 60_000;
const reasonCharsMax = 500;

/** Returns null if the output is not JSON. Throws if the plugin fails. */
export async function runPlugin<Output>(
  { command, args, env }: Plugin,
  cwd: string,
  input = "",
): Promise<Output | null> {
  const variables = Object.fromEntries((env ?? []).map(({ name, value }) => [name, value]));
  const running = promisify(execFile)(command, args ?? [], {
    cwd,
    env: { ...process.env, ...variables },
    timeout: timeoutMs,
    killSignal: "SIGKILL",
  });
  // A plugin need not read its input.
  running.child.stdin?.on("error", () => undefined).end(input);
  const { stdout } = await running.catch(({ code, signal, stderr }: ExecFileException) => {
    // Node's own message has the arguments, which may be secret.
    const reason = String(stderr ?? "")
      .trim()
      .slice(-reasonCharsMax);
    throw new Error(`${command} failed with ${signal ?? code}${reason && `: ${reason}`}`);
  });
  return parseJson<Output>(stdout);
}
