import { deepEqual } from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { NodeId } from "../../wire/messages.ts";
import { LostAgents, openAgentPulls } from "./lost-agents.ts";

test("a restarted supernode keeps its name, and reports an agent that is not back", async (context) => {
  const cache = await mkdtemp(join(tmpdir(), "sampan-agents-"));
  context.after(() => rm(cache, { recursive: true, maxRetries: 5 }));
  const { clock, log } = createSimulatedWorld(1).env;
  const store = await openAgentPulls(log, cache);
  new LostAgents(clock, "first", store).pulled({ node: "a" as NodeId });
  await store.flush();
  const restarted = new LostAgents(clock, "second", await openAgentPulls(log, cache));
  deepEqual([restarted.id, restarted.lostMs()], ["first", [clock.now()]]);
});
