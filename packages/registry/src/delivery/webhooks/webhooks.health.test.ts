import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { problemsOf } from "../../access/api/testing/findings.ts";
import { stuckMs } from "../../base/meta/health.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { setHold } from "../../base/meta/testing/holds.ts";
import { damageAndRepair } from "../../base/meta/testing/repair.ts";
import { healthPath } from "../../base/schema/index.ts";
import { openSite, until } from "../../remote/replication/testing/sites.ts";
import { backlogMax } from "./delivery.core.ts";
import { listPolicies, listWithOwnCursor, webhookPolicies } from "./policies.store.ts";
import { enqueue, readQueue } from "./queues.store.ts";
import { startReceiver } from "./testing/receiver.ts";
import { webhookDropped, webhookStuck } from "./webhooks.health.ts";

const system = "/system/webhook/policies";
const library = "/projects/library/webhook/policies";

function policyOf(name: string, address: string, ...event_types: string[]) {
  return { name, enabled: true, event_types, targets: [{ type: "http", address }] };
}

test("a dead target is a finding until the policy is corrected", async (t) => {
  const site = await openSite(t);
  const down = await startReceiver(t, (response) => response.writeHead(503).end());
  const stuck = () => problemsOf(site, webhookStuck, stuckMs);
  await site.api("POST", library, policyOf("ci", `${down.url}/t0ken`, "PUSH_ARTIFACT"));
  await site.push("library/app:v1", "one");
  await until(async () => (await stuck()).includes("status 503"));
  match(await stuck(), /webhook update library ci --target 1 --address/);
  doesNotMatch(await stuck(), /t0ken|127\.0/);
  equal(await problemsOf(site, webhookStuck), "");
  const fixed = policyOf("ci", (await startReceiver(t)).url, "PUSH_ARTIFACT");
  await site.api("PUT", `${library}/1`, fixed);
  await until(async () => (await stuck()) === "");
});

test("a copy delivers nothing until it is connected, and is not stuck", async (t) => {
  const site = await openSite(t);
  const receiver = await startReceiver(t);
  await site.api("POST", library, policyOf("ci", receiver.url, "PUSH_ARTIFACT"));
  await site.first.stop();
  await setHold(site.store, "disconnected", site.env.clock.now());
  site.startProcess("second");
  await site.push("library/app:v1", "one");
  const [policy] = await withSnapshot(site.store, (at) => listPolicies(at, null));
  const state = () => withSnapshot(site.store, (at) => readQueue(at, policy?.targets[0]?.id ?? 0));
  await until(async () => (await state()).tail.last === 1);
  equal(await problemsOf(site, webhookStuck, 2 * stuckMs), "");
  equal(receiver.received.length, 0);
  await setHold(site.store, "disconnected", null);
  await until(() => receiver.received.length === 1);
});

test("a long queue drops events only while its target is down, which is a finding", async (t) => {
  const site = await openSite(t);
  const down = await startReceiver(t, (response) => response.writeHead(503).end());
  const other = await startReceiver(t);
  await site.api("POST", library, policyOf("ci", down.url, "PUSH_ARTIFACT"));
  await site.api("POST", library, policyOf("other", other.url, "PUSH_ARTIFACT"));
  const [policy] = await withSnapshot(site.store, (at) => listPolicies(at, null));
  const target = policy?.targets[0];
  ok(policy && target);
  const state = () => withSnapshot(site.store, (at) => readQueue(at, target.id));
  const payload = { type: "PUSH_ARTIFACT", occur_at: 0, operator: "", event_data: {} } as const;
  const how = { trigger: "EVENT", nowMs: site.env.clock.now() - stuckMs } as const;
  const burst = backlogMax + 500;
  while ((await state()).tail.last < burst) {
    await site.store.transact(async (transaction) => {
      for (let n = 0; n < 500; n += 1)
        await enqueue(transaction, { policy, target }, { uuid: `${n}`, payload }, how);
    });
    equal((await state()).tail.dropped, 0);
  }
  await until(async () => (await state()).progress.failures > 0);
  await site.push("library/app:v1", "one");
  match(await until(() => problemsOf(site, webhookDropped)), /was full/);
  await until(() => other.received.length === 1);
  equal(await problemsOf(site, webhookDropped, 86_400_000), "");

  const fixed = await startReceiver(t);
  await site.api("PUT", `${library}/1`, policyOf("ci", fixed.url, "PUSH_ARTIFACT"));
  await until(async () => (await state()).progress.done > 0);
  await site.push("library/app:v2", "two");
  await until(() => other.received.length === 2);
  const { tail } = await state();
  deepEqual([tail.last, tail.dropped], [burst + 1, 1]);
  equal(await problemsOf(site, webhookDropped), "");
});

test("a system webhook gets a finding when it appears and clears, but none about itself", async (t) => {
  const site = await openSite(t);
  let status = 404;
  const broken = await startReceiver(t, (response) => response.writeHead(status).end());
  const pager = await startReceiver(t);
  const chat = policyOf("chat", broken.url, "HEALTH_CHANGED", "PUSH_ARTIFACT");
  await site.api("POST", system, chat);
  await site.api("POST", system, policyOf("pager", pager.url, "HEALTH_CHANGED"));
  const sentTo = ({ payloads }: typeof pager) =>
    payloads().filter(({ event_data }) => event_data.finding?.check === "webhook-dropped");
  const untilSent = (count: number) =>
    until(async () => {
      await (await fetch(`${site.url}${healthPath}?refresh=true`)).text();
      return sentTo(pager)[count - 1];
    });
  await site.push("library/app:v1", "one");
  // Saving the policy ends the backoff between the attempts.
  await until(
    async () =>
      (await problemsOf(site, webhookDropped)) || void (await site.api("PUT", `${system}/1`, chat)),
  );
  const {
    type,
    event_data: { finding },
  } = await untilSent(1);
  deepEqual(
    [type, finding.state, finding.severity, finding.object],
    ["HEALTH_CHANGED", "raised", "warning", "system webhook chat"],
  );
  status = 200;
  const delivery = /`sampan webhook system redeliver chat (\d+)`/.exec(finding.remedy)?.[1];
  await site.api("POST", `${system}/1/executions/${delivery}/redeliver`);
  const cleared = (await untilSent(2)).event_data.finding;
  deepEqual([cleared.state, cleared.since], ["cleared", finding.since]);
  await until(async () => (await withSnapshot(site.store, (at) => readQueue(at, 1))).backlog === 0);
  deepEqual([sentTo(pager).length, sentTo(broken)], [2, []]);
});

test("a damaged webhook is a finding, also after its repair, until it is entered again", async (t) => {
  const site = await openSite(t);
  const policy = policyOf("ci", (await startReceiver(t)).url, "PUSH_ARTIFACT");
  const dropped = () => problemsOf(site, webhookDropped);
  await site.api("POST", library, policy);
  const key = webhookPolicies.key({ projectId: 1, id: 1 });
  await site.store.transact(async (at) => at.put(key, Buffer.from("{")));
  match(await dropped(), /^library\/damaged-1: .* events wait.*store check/);
  await damageAndRepair(site.store, key, site.env.clock.now());
  match(await dropped(), /^library\/damaged-1: .* events wait.*delete library damaged-1/);
  await site.api("PUT", `${library}/1`, policy);
  equal(await dropped(), "");
});

for (const path of [library, system]) {
  test(`a damaged webhook of ${path} gets its events when it is entered again`, async (t) => {
    const site = await openSite(t);
    const [one, other] = [await startReceiver(t), await startReceiver(t)];
    const policy = policyOf("ci", one.url, "PUSH_ARTIFACT");
    await site.api("POST", path, policy);
    await site.api("POST", path, policyOf("other", other.url, "PUSH_ARTIFACT"));
    const push = async (count: number) => {
      await site.push(`library/app:v${count}`, `image ${count}`);
      await until(() => other.received.length === count);
    };
    await push(1);
    await until(() => one.received.length === 1);
    const [stored] = await withSnapshot(site.store, (at) => listPolicies(at, null));
    ok(stored);
    const key = webhookPolicies.key(stored);
    await site.store.transact(async (at) => at.put(key, Buffer.from("{")));
    await push(2);
    await damageAndRepair(site.store, key, site.env.clock.now());
    await push(3);
    await site.api("PUT", `${path}/${stored.id}`, policy);
    await push(4);
    await until(() => one.received.length >= 4);
    const tags = one.received.map(({ body }) => /"tag":"(v\d)"/.exec(body)?.[1]);
    deepEqual(tags, ["v1", "v2", "v3", "v4"]);

    // A cursor that remained would keep old events from being deleted.
    await site.api("DELETE", `${path}/${stored.id}`);
    deepEqual(await withSnapshot(site.store, listWithOwnCursor), []);
  });
}
