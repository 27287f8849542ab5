// Stores the URL of the last `sampan login`, which is the default server of the admin verbs.

import { readFileSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { homeDirectory } from "../../home.ts";
import type { Terminal } from "../../terminal.ts";

type Environment = Terminal["environment"];

/** Returns the URL of the last login, or null if there is none. */
export function lastServer(environment: Environment): string | null {
  try {
    const saved: unknown = JSON.parse(readFileSync(fileOf(environment), "utf8"));
    if (typeof saved !== "object" || saved === null || !("server" in saved)) return null;
    return typeof saved.server === "string" && URL.canParse(saved.server) ? saved.server : null;
  } catch {
    // An unreadable file is treated like a missing one.
    return null;
  }
}

export async function rememberServer(environment: Environment, url: string): Promise<void> {
  const file = fileOf(environment);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, `${JSON.stringify({ server: url })}\n`);
}

export async function forgetServer(environment: Environment): Promise<void> {
  await rm(fileOf(environment), { force: true });
}

function fileOf(environment: Environment): string {
  const home = homeDirectory(environment);
  return join(environment["XDG_CONFIG_HOME"] || join(home, ".config"), "sampan", "login.json");
}
