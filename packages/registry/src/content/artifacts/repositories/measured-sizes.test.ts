import { deepEqual, equal } from "node:assert/strict";
import { type Api, check } from "../../../access/api/testing/api-world.ts";
import { basic } from "../../../access/auth/testing/auth-world.ts";
import { putCursor } from "../../../base/events/cursors.ts";
import { outboxRows } from "../../../base/events/tables.ts";
import { runRound } from "../../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import {
  digestOf,
  pushImage,
  repository,
  testImage,
  uploadBlobs,
} from "../../../base/meta/testing/meta-world.ts";
import type { ApiRepository } from "../../../base/schema/index.ts";
import { listRepositories } from "../../repositories/repositories.ts";
import { finishDeletion } from "../../repositories/repository-removal.ts";
import { createSizeMeasurer } from "./measured-sizes.job.ts";
import { measuredSizes } from "./measured-sizes.store.ts";
import { updateTimesConsumer } from "./update-times.store.ts";

const base = "/api/v2.0/projects/team/repositories";

function sceneOf({ call, env, store }: Api) {
  let passedMs = 0;
  const clock = {
    ...env.clock,
    now: () => env.clock.now() + passedMs,
    monotonic: () => passedMs,
    sleep: async () => {},
  };
  const { hurry, loop } = createSizeMeasurer({ ...env, clock }, store);
  let seq = 0;
  const list = async (sort: string, authorization?: string): Promise<ApiRepository[]> =>
    (await call(`GET ${base}?sort=${sort}`, authorization ? { authorization } : {})).json;
  const consumeEvents = () =>
    store.transact(async (transaction) => {
      const rows = await transaction.scan(outboxRows.range(), { limit: 1_000 });
      for (const { key } of rows) transaction.delete(key);
      const events = rows.map(({ value }) => ({ ...outboxRows.decode(value), seq: ++seq }));
      await updateTimesConsumer.handle(transaction, events.filter(updateTimesConsumer.wants));
      putCursor(transaction, updateTimesConsumer.name, seq);
    });
  return {
    list,
    hurry,
    consumeEvents,
    states: async (sort: string, authorization?: string) =>
      (await list(sort, authorization)).map(({ name, size_state }) => `${name} ${size_state}`),
    push: (name: string, layers: number, tag = "1") => {
      const own = Array.from({ length: layers }, (_, at) => `${at}`);
      return pushImage(store, repository(`team/${name}`), testImage(tag, { layers: own }), [tag]);
    },
    async measure(afterMs = 60_000) {
      passedMs += afterMs;
      await runRound(env, loop, new AbortController().signal);
    },
    async expectExact() {
      for (const { name, size } of await list("size")) {
        equal(size, (await call(`GET ${base}/${name.slice("team/".length)}/size`)).json.size, name);
      }
    },
  };
}

check("repositories are sorted by measured size, and the others come last", async (api) => {
  const { consumeEvents, expectExact, list, measure, push, states } = sceneOf(api);
  await push("a", 3);
  await push("b", 180);
  await push("c", 1);
  await uploadBlobs(api.store, repository("team/c"), [digestOf("unreferenced")]);
  await consumeEvents();
  await measure();
  await expectExact();
  await push("0", 9);
  const [a, b, c] = ["a", "b", "c"].map((name) => `team/${name} current`);
  deepEqual(await states("size"), [c, a, b, "team/0 unmeasured"]);
  deepEqual(await states("-size"), [b, a, c, "team/0 unmeasured"]);
  equal(JSON.stringify(await list("name")).includes("size"), false);
});

check("a size is outdated by a push or a deletion, and goes with its repository", async (api) => {
  const { consumeEvents, expectExact, measure, push, states } = sceneOf(api);
  await push("a", 1);
  await consumeEvents();
  await measure();
  for (const change of [() => push("a", 5, "2"), () => api.call(`DELETE ${base}/a/artifacts/2`)]) {
    await change();
    await consumeEvents();
    deepEqual(await states("size"), ["team/a outdated"]);
    await measure();
    deepEqual(await states("size"), ["team/a current"]);
    await expectExact();
  }
  await api.call(`DELETE ${base}/a`);
  await finishDeletion(api.store, repository("team/a"));
  await consumeEvents();
  await measure();
  equal(await withSnapshot(api.store, (at) => measuredSizes.get(at, repository("team/a"))), null);
});

check("a list has its own repositories measured at once, and starts no pass", async (api) => {
  const { hurry, measure, push, states } = sceneOf(api);
  await push("a", 1);
  await push("b", 2);
  const cursor = { project: null, after: "team/a", limit: 1 };
  hurry((await withSnapshot(api.store, (at) => listRepositories(at, cursor))).repositories);
  await measure(0);
  deepEqual(await states("size"), ["team/b current", "team/a unmeasured"]);
  await measure();
  deepEqual(await states("size"), ["team/a current", "team/b current"]);
});

check("a change without an event is found within an hour", async (api) => {
  const { expectExact, measure, push } = sceneOf(api);
  await push("a", 1);
  await measure();
  await push("a", 5, "2");
  await measure(60 * 60_000);
  await expectExact();
});

check(
  "a list has only the sizes of repositories whose artifacts the caller may list",
  async (api) => {
    const { measure, push, states } = sceneOf(api);
    await push("a", 1);
    await push("b", 5);
    await measure();
    const grant = (resource: string, repositories?: string[]) => ({
      kind: "project",
      namespace: "team",
      access: [{ resource, action: "list" }],
      repositories,
    });
    const permissions = [grant("repository"), grant("artifact", ["a"])];
    const body = { name: "ci", level: "system", duration: -1, permissions };
    const { json, status, text } = await api.call("POST /api/v2.0/robots", { body });
    equal(status, 201, text);
    const robot = basic(json.name, json.secret);
    deepEqual(await states("-size", robot), ["team/a current", "team/b undefined"]);
  },
);
