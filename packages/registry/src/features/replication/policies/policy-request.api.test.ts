// Filters whose patterns cannot do what their author meant.

import assert from "node:assert/strict";
import { test } from "node:test";
import { by, openPeer, openSite, runPolicy, until } from "../testing/sites.ts";
import type { PolicyFilter } from "./policy.core.ts";
import { parsePolicyRequest } from "./policy-request.api.ts";

const excluding = (value: string): PolicyFilter[] => [
  { type: "tag", value, decoration: "excludes" },
];

test("a name filter is judged by the names that its source can have", () => {
  const problemOf = (side: "src_registry" | "dest_registry", value: string) => {
    const request = { name: "p", [side]: { id: 1 }, filters: [{ type: "name", value }] };
    const parsed = parsePolicyRequest(request, null, "https://hub.docker.com");
    return parsed.ok ? "" : parsed.error;
  };
  assert.equal(problemOf("src_registry", "alpine"), "");
  assert.equal(problemOf("src_registry", "quay.io/acme/*"), "");
  assert.match(problemOf("src_registry", "docker.io/library/*"), /use "library\/\*"/);
  assert.match(problemOf("dest_registry", "alpine"), /starts with its project/);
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

  const request = { name: "p", dest_registry: { id: 1 }, filters: [...stored.filters] };
  assert.ok(parsePolicyRequest({ ...request, enabled: false }, stored, a.url).ok);
  assert.ok(!parsePolicyRequest({ ...request, enabled: true }, stored, a.url).ok);

  assert.ok((await a.replication.updatePolicy(policy.id, policy, by())).ok);
  await until(async () => (await a.replication.status(policy.id))?.pending === 0);
  await until(() => b.digestOf("library/app", "v1"));
  assert.equal(await b.digestOf("library/app", "keep-1"), kept.digest);
});
