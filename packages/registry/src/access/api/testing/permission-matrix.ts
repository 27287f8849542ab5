// Reads permission-matrix.txt, the expected result of each operation for each caller.

import { readFileSync } from "node:fs";
import { assert } from "@sampan/env";

/** In the order of the file's columns. */
export const callers = [
  "anonymous",
  "user",
  "limitedGuest",
  "guest",
  "developer",
  "maintainer",
  "projectAdmin",
  "admin",
] as const;
export type Caller = (typeof callers)[number];

export interface MatrixRow {
  /** A management operation, optionally followed by a slash and a variant; or `GET /v2/…`. */
  readonly name: string;
  /** The operation names no repository, but admits a limited member and filters its response. */
  readonly isFiltered: boolean;
  /** `ok`, `401` or `403`, in the order of `callers`. */
  readonly private: readonly string[];
  /** The same for a public project, or null if the operation involves no project. */
  readonly public: readonly string[] | null;
  /** A robot needs one of these permissions. System permissions start with a slash. */
  readonly robots: "anybody" | "never" | readonly string[];
}

export function readMatrix(): MatrixRow[] {
  const text = readFileSync(
    new URL("../../../../src/access/api/testing/permission-matrix.txt", import.meta.url),
    "utf8",
  );
  return text
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"))
    .map(readRow);
}

const answers = /^(?:ok|401|403)$/;

function readRow(line: string): MatrixRow {
  const [left = "", middle = "", right = "", mark] = line.split("|").map((part) => part.trim());
  // The name may hold a space: `GET /v2/`.
  const words = left.split(/\s+/);
  const own = words.slice(-callers.length);
  const open = middle.split(/\s+/);
  const robots = right.split(/\s+/);
  assert(
    own.every((word) => answers.test(word)),
    `a row cannot be read: ${line}`,
  );
  const inPublic = open.every((word) => answers.test(word)) && open.length === 3;
  assert(inPublic || open.every((word) => word === "-"), `a row cannot be read: ${line}`);
  assert(robots[0] !== "", `a row says nothing of robots: ${line}`);
  return {
    name: words.slice(0, -callers.length).join(" "),
    isFiltered: mark === "filtered",
    private: own,
    public: inPublic ? [...open, ...own.slice(open.length)] : null,
    robots: robots[0] === "anybody" || robots[0] === "never" ? robots[0] : robots,
  };
}
