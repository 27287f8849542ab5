// Chooses how much of the command line a process loads. Node never unloads a module, so a server
// loads only its own command. So does a download, which must start quickly.

import type { Command } from "commander";
import { escapingTerminal } from "./output.ts";
import { createRoot, exitCodeOf } from "./root-command.ts";
import type { Terminal } from "./terminal.ts";

type AddCommand = (program: Command, terminal: Terminal) => void;

const loneCommands = new Map<string, () => Promise<AddCommand>>([
  ["up", async () => (await import("./host/up.ts")).addUp],
  ["serve", async () => (await import("./host/serve.ts")).addServe],
  ["get", async () => (await import("./get/get.ts")).addGet],
]);

/** Runs `sampan` with these arguments, as `main` does, and returns the exit code. */
export async function runSampan(argv: readonly string[], unescaped: Terminal): Promise<number> {
  const load = loneCommands.get(argv[0] ?? "");
  if (load === undefined) return await (await import("./main.ts")).main(argv, unescaped);
  const terminal = escapingTerminal(unescaped);
  try {
    const program = createRoot("sampan", terminal);
    (await load())(program, terminal);
    await program.parseAsync([...argv], { from: "user" });
    return 0;
  } catch (error) {
    return exitCodeOf(error, terminal, "sampan");
  }
}
