import { equal } from "node:assert/strict";
import { test } from "node:test";
import { ok, type Result } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { Caller, Refusal } from "../../source/source.ts";
import { ResponseCache } from "../requests/response-cache.ts";
import { Permissions } from "./permissions.ts";

test("a registry is asked again after its epoch has changed", async () => {
  const { env } = createSimulatedWorld(1);
  let epoch = "first";
  let asked = 0;
  const permissions = new Permissions(env, { epochOf: () => epoch });
  const request = {
    caller: { registry: "registry.test", repository: "library/app", credential: "" } as Caller,
    subject: "latest",
    answers: new ResponseCache<Result<number, Refusal>>(env, {
      entriesMax: 9,
      lifeMs: () => 60_000,
    }),
    ask: async () => ok(++asked),
  };
  await permissions.ask(request);
  await permissions.ask(request);
  equal(asked, 1);
  epoch = "second";
  await permissions.ask(request);
  equal(asked, 2);
});
