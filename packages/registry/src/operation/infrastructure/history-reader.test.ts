// Tests the swarm's history with supernodes that work, hang, are old or send something else.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import test, { type TestContext } from "node:test";
import { emptyView } from "@sampan/env/history";
import { createNodeEnv } from "@sampan/env/node";
import { type ApiHistory, formatHistory } from "../../base/schema/index.ts";
import { sumHistories } from "./history.core.ts";
import { createHistoryReader } from "./history-reader.ts";

function historyAt(endMs: number, values: (number | null)[]): ApiHistory {
  const series = [
    { name: "cache", unit: "bytes", values },
    { name: "nodes", unit: "count", values },
  ] as const;
  return formatHistory({ ...emptyView("hour", endMs), series });
}

/** Without a status, the server never responds. */
async function serve(context: TestContext, status?: number, body?: unknown): Promise<string> {
  const server = createServer((_, response) => {
    if (status !== undefined) response.writeHead(status).end(JSON.stringify(body));
  });
  context.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("supernodes are added up by time, and the count of nodes is their highest", () => {
  const nowMs = Date.UTC(2027, 0, 1);
  const remote = (url: string, aheadMs: number) => ({
    url,
    result: { ok: true, value: historyAt(nowMs + aheadMs, [10, 20, null, 40]) } as const,
  });
  const remotes = [remote("next", 10_000), remote("late", -3_600_000)];
  const sum = sumHistories(historyAt(nowMs, [1, 2, null, null]), remotes, 4);
  assert.deepEqual(sum.series[0]?.values, [1, 12, 20, null]);
  assert.deepEqual(sum.series[1]?.values, [1, 10, 20, null]);
  assert.deepEqual(
    sum.missing?.map(({ url }) => url),
    ["late"],
  );
});

test("a supernode without a usable history is named, and the others are still shown", async (context) => {
  const stream = { write: () => undefined };
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
  const good = historyAt(env.clock.now(), Array(360).fill(3));
  const urls = await Promise.all([
    serve(context, 200, good),
    serve(context),
    serve(context, 401, {}),
    serve(context, 200, { ...good, series: [{ name: "cache", unit: "bytes", values: ["3"] }] }),
  ]);
  const read = createHistoryReader(env, { remoteSupernodes: { urls, readToken: async () => "t" } });
  // On a busy machine, a first read may be too late for the first reply.
  let errors = "";
  let history: ApiHistory | undefined;
  for (let tries = 0; tries < 20; tries++) {
    const result = await read("swarm", "hour");
    assert.ok(result.ok);
    history = result.value;
    errors = history.missing?.map(({ error }) => error).join("\n") ?? "";
    if (errors.includes("token") && errors.includes("not a") && history.series.length > 0) break;
  }
  assert.deepEqual(
    history?.missing?.map(({ url }) => url),
    urls.slice(1),
  );
  assert.match(errors, /token differs.*\n.*not a supernode's history/);
  assert.equal(history?.series[0]?.values[100], 3);
  const store = await read("store", "month");
  assert.deepEqual(store.ok && store.value.series, []);
});
