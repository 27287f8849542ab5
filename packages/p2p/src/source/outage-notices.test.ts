import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import type { Env } from "@sampan/env";
import { createOutageNotices } from "./outage-notices.ts";

test("an outage is logged once a minute for each registry", () => {
  let nowMs = 1;
  const logged: string[] = [];
  const note = createOutageNotices({
    clock: { now: () => nowMs, monotonic: () => nowMs },
    log: { warn: (_: string, fields: { registry: string }) => logged.push(fields.registry) },
  } as unknown as Env);
  const pull = (registry: string, pull: "counted" | "recalled") =>
    note({ registry, repository: "team/app" }, { pull });
  pull("up.example", "counted");
  for (const registry of ["a.example", "a.example", "b.example"]) pull(registry, "recalled");
  nowMs += 61_000;
  pull("a.example", "recalled");
  deepEqual(logged, ["a.example", "b.example", "a.example"]);
});
