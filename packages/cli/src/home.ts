// Finds the user's home directory.

import { homedir } from "node:os";
import type { Terminal } from "./terminal.ts";

/** Returns `/` for a user without HOME or an entry in /etc/passwd, as container runtimes do. */
export function homeDirectory(environment: Terminal["environment"]): string {
  try {
    return environment["HOME"] || homedir();
  } catch {
    return "/";
  }
}
