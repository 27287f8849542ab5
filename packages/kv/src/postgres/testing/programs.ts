// Finds PostgreSQL's programs, and the account that runs them.

import { execFileSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { delimiter, join } from "node:path";

const debianRoot = "/usr/lib/postgresql";

/** Returns the directory of Debian's newest server, else of the one on PATH, else null. */
export function findPostgres(): string | null {
  const versions = existsSync(debianRoot) ? readdirSync(debianRoot) : [];
  const candidates = [
    ...versions.sort((a, b) => Number(b) - Number(a)).map((name) => join(debianRoot, name, "bin")),
    ...(process.env["PATH"] ?? "").split(delimiter),
  ];
  const isServer = (bin: string) =>
    ["initdb", "postgres"].every((program) => existsSync(join(bin, program)));
  return candidates.find(isServer) ?? null;
}

/** The value for a test's `skip` option: the reason, or false if PostgreSQL is installed. */
export function postgresMissing(): string | false {
  return findPostgres() === null && "PostgreSQL is not installed; npm run postgres installs it";
}

export interface Account {
  readonly uid: number;
  readonly gid: number;
}

/** PostgreSQL refuses to run as root, so root runs it as `nobody`. Null for any other user. */
export function serverAccount(): Account | null {
  if (process.getuid?.() !== 0) return null;
  const id = (flag: string) => Number(execFileSync("id", [flag, "nobody"], { encoding: "utf8" }));
  return { uid: id("-u"), gid: id("-g") };
}
