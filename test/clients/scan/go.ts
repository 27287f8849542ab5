// Runs the Go compiler with the flags of the other clients, so that they share compiled packages.

import { isInstalled, run } from "../../harness/command.ts";
import { compilers, goEnvironment } from "../compilers.ts";

export function findGo(): string | null {
  return compilers.Go.programs.find(isInstalled) ?? null;
}

export async function runGo(args: readonly string[], directory: string): Promise<void> {
  await run(findGo() ?? "go", args, { directory, environment: goEnvironment });
}
