// Filters whose patterns cannot do what their author meant.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { by, openPeer, openSite, runPolicy, until } from "../testing/sites.ts";
import { findFiltersProblem } from "./filter-problems.store.ts";
import type { PolicyFilter } from "./policy.core.ts";

const excluding = (value: string): PolicyFilter[] => [
  { type: "tag", value, decoration: "excludes" },
];

test("a filter is judged by the names that its source has or can have", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const problemOf = (fields: Parameters<typeof findFiltersProblem>[1]) =>
    withSnapshot(
      a.store,
      async (at) => (await findFiltersProblem(at, fields, "https://hub.docker.com")) ?? "",
    );
  const named = (direction: "push" | "pull", value: string) =>
    problemOf({ direction, filters: [{ type: "name", value }] });
  assert.equal(await named("pull", "alpine"), "");
  assert.equal(await named("pull", "quay.io/acme/*"), "");
  assert.match(await named("pull", "docker.io/library/*"), /use "library\/\*"/);
  assert.match(await named("push", "alpine"), /starts with its project/);

  await a.push("library/app:dev-1", "dev");
  const { digest } = await a.push("library/app:v.1", "release");
  const filters = [{ type: "tag", value: "v.*", decoration: "matches" }] as const;
  const { id, registryId } = await a.link(b, {
    filters,
    trigger: { type: "manual" },
    deletion: false,
  });
  assert.equal((await runPolicy(a, id)).status, "Succeed");
  assert.equal(await b.digestOf("library/app", "v.1"), digest);
  const request = { name: "p", dest_registry: { id: registryId } };
  const create = (given: readonly PolicyFilter[]) =>
    a.api("POST", "/replication/policies", { ...request, filters: given });
  await assert.rejects(create(excluding("dev.*")), /regular expression/);
  await create(filters);
});

test("a stored exclusion that excludes nothing stops its policy, which can be disabled", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openPeer(t)]);
  const policy = await a.link(b, { filters: excluding("keep-*") });
  const kept = await a.push("library/app:keep-1", "kept");
  await b.push("library/app:keep-1", "kept");
  const stored = { ...policy, filters: excluding("^keep-.*") };
  assert.ok((await a.replication.updatePolicy(policy.id, stored, by())).ok);

  await a.remove("library/app", "keep-1");
  await a.push("library/app:v1", "new");
  await until(async () => ((await a.replication.status(policy.id))?.pending ?? 0) > 1);
  const [status] = (await (await fetch(`${a.url}/api/v2.0/replication/status`)).json()) as object[];
  assert.match(JSON.stringify(status), /"failing".*stopped until it is corrected/);
  const execution = await runPolicy(a, policy.id);
  assert.equal(execution.status, "Failed");
  assert.match(JSON.stringify(execution), /stopped until it is corrected/);
  assert.equal(await b.digestOf("library/app", "v1"), null);
  assert.equal(await b.digestOf("library/app", "keep-1"), kept.digest);

  const request = {
    name: "p",
    dest_registry: { id: 1 },
    filters: stored.filters,
    trigger: stored.trigger,
  };
  const save = (enabled: boolean) =>
    a.api("PUT", `/replication/policies/${policy.id}`, { ...request, enabled });
  await assert.rejects(save(true), /invalid tag filter/);
  await save(false);

  assert.ok((await a.replication.updatePolicy(policy.id, policy, by())).ok);
  await until(async () => (await a.replication.status(policy.id))?.pending === 0);
  await until(() => b.digestOf("library/app", "v1"));
  assert.equal(await b.digestOf("library/app", "keep-1"), kept.digest);
});
