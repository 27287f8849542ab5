// Reads the findings of one health check as text. For tests.

import { deepEqual } from "node:assert/strict";
import type { HealthCheck, Problem } from "@sampan/env/health";
import { overriding } from "../../../base/blobs/overriding.ts";
import type { CheckDeps } from "../../../base/meta/health.ts";
import { type ApiHealthReport, healthPath } from "../../../base/schema/index.ts";
import type { Api } from "./api-world.ts";

function textOf(problems: readonly Problem[]): string {
  return problems
    .map(({ object, message, remedy }) => `${object}: ${message} ${remedy}`)
    .join("\n");
}

export async function findingsOf(api: Api, name: string): Promise<string> {
  const { findings }: ApiHealthReport = (await api.call(`GET ${healthPath}?refresh=true`)).json;
  deepEqual(
    findings.filter(({ object }) => object === name),
    [],
    "the check has failed",
  );
  return textOf(findings.filter(({ check }) => check === name));
}

/** Runs the check as if nothing had happened for `laterMs`. */
export async function problemsOf<Deps extends CheckDeps>(
  deps: Deps,
  check: HealthCheck<Deps>,
  laterMs = 0,
): Promise<string> {
  const clock = overriding(deps.env.clock, { now: () => deps.env.clock.now() + laterMs });
  return textOf(
    await check.run({ ...deps, env: { ...deps.env, clock } }, new AbortController().signal),
  );
}
