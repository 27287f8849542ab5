// Runs `sampan` commands as the administrator, and lists the files that they write.

import { existsSync, readdirSync } from "node:fs";
import { type Child, launch } from "../../harness/command.ts";
import { launcher } from "../registry/server.ts";

export const password = "crash-test-password";
const passphrase = "crash-test-passphrase";
/** Only there to end a round that hangs. */
export const timeoutMs = 300_000;

export function startCommand(...args: string[]): Child {
  const environment = {
    SAMPAN_USER: "admin",
    SAMPAN_PASSWORD: password,
    SAMPAN_BACKUP_PASSPHRASE: passphrase,
  };
  return launch(process.execPath, [launcher(), ...args], { environment, timeoutMs });
}

/** Returns the names of the files at any depth of a directory, which may not exist yet. */
export function filesIn(directory: string): string[] {
  if (!existsSync(directory)) return [];
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  // A restore writes its claim before it begins.
  return entries
    .filter((entry) => entry.isFile() && !entry.parentPath.endsWith("sampan.claims"))
    .map((entry) => entry.name);
}
