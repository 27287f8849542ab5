// The client's waits and time limit, with a clock that the test controls.

import assert from "node:assert/strict";
import test from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { reportMediaTypes } from "../../base/schema/index.ts";
import { AdapterClient, withDeadline } from "./adapter-client.ts";
import { type AdapterAnswer, startAdapter } from "./testing/adapter-server.ts";

test("polls follow Refresh-After within bounds, and failed polls back off and end", async (t) => {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const waits: number[] = [];
  t.mock.method(env.clock, "sleep", async (ms: number) => void waits.push(ms));
  const adapter = await startAdapter(t);
  const target = { url: adapter.url, auth: "", credential: "", skipCertVerify: false } as const;
  const client = new AdapterClient(env, target);
  t.after(() => client.close());
  const request = {
    registry: { url: adapter.url, authorization: "Bearer none" },
    artifact: { repository: "a/b", digest: "none", mime_type: "none" },
  };
  const id = await client.submit(request, reportMediaTypes[1], t.signal);
  const after = (value: string) => ({ status: 302, headers: { "Refresh-After": value } });
  const answers: AdapterAnswer[] = [{ status: 429 }, ...["7", "0", "9999", "soon"].map(after)];
  adapter.override = () => answers.shift() ?? { status: 503 };
  await assert.rejects(client.report(id, reportMediaTypes[1], t.signal), /returned 503/);
  assert.deepEqual(waits, [1_000, 7_000, 100, 60_000, 5_000, 1_000, 2_000, 4_000, 8_000, 16_000]);
});

test("work that exceeds its time limit is aborted with an explanation", async () => {
  const world = createSimulatedWorld(1);
  const { env } = world;
  const limit = { ms: 5_000, what: "the report was not ready", signal: undefined };
  const late = withDeadline(env, limit, (signal) => env.clock.sleep(6_000, signal));
  await assert.rejects(world.drive(late), /the report was not ready within 5 seconds/);
});
