// Finds every health check, in the exports of the files named `*.health.ts`.

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { CheckInfo } from "@sampan/env/health";
import { root } from "../harness/root.ts";

export interface DeclaredCheck extends CheckInfo {
  /** Relative to `packages/`. */
  readonly file: string;
}

export async function collectHealthChecks(): Promise<DeclaredCheck[]> {
  const packages = join(root, "packages");
  const checks = new Map<CheckInfo, DeclaredCheck>();
  for (const name of readdirSync(packages)) {
    const paths = readdirSync(join(packages, name, "src"), { recursive: true, encoding: "utf8" });
    for (const path of paths.filter((each) => each.endsWith(".health.ts"))) {
      const compiled = join(packages, name, "dist", path.replace(/ts$/, "js"));
      const exported: unknown[] = Object.values(await import(pathToFileURL(compiled).href));
      for (const check of exported.flat().filter(isCheck)) {
        checks.set(check, { ...check, file: join(name, "src", path) });
      }
    }
  }
  return [...checks.values()].sort((a, b) => a.name.localeCompare(b.name, "en"));
}

function isCheck(value: unknown): value is CheckInfo {
  const fields = ["name", "severity", "description", "remedy"];
  return typeof value === "object" && value !== null && fields.every((field) => field in value);
}
