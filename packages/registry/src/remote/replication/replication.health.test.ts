import { equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { problemsOf } from "../../access/api/testing/findings.ts";
import { stuckMs } from "../../base/meta/health.ts";
import { askAll } from "../registries/health.job.ts";
import { upstreamUnreachable } from "../registries/registries.health.ts";
import { replicationFailed, replicationStuck } from "./replication.health.ts";
import {
  caughtUp,
  ended,
  openPeer,
  openSite,
  runPolicy,
  startPolicy,
  until,
} from "./testing/sites.ts";

test("an outage is a finding for the policy and its endpoint, but a long transfer is none", async (t) => {
  const [site, peer] = await Promise.all([openSite(t), openPeer(t)]);
  const { id } = await site.link(peer);
  await site.link(peer, { enabled: false });
  const { promise: outage, resolve: fail } = Promise.withResolvers<void>();
  peer.faults.intercept = (_, response) =>
    Boolean(outage.then(() => response.writeHead(503).end()));
  const requests = peer.requests.length;
  await site.push("library/app:v1", "one");
  await until(() => peer.requests.length > requests);
  equal(await problemsOf(site, replicationStuck, stuckMs), "");
  fail();
  match(await until(() => problemsOf(site, replicationStuck, stuckMs)), /^policy-1: .*503/);
  equal(await problemsOf(site, replicationStuck), "");
  await askAll(site.env, site.store, t.signal);
  match(await problemsOf(site, upstreamUnreachable), /^policy-1: .*server error.*$/);
  peer.faults.intercept = null;
  equal(await problemsOf(site, upstreamUnreachable), "");
  await caughtUp(site, id);
  equal(await problemsOf(site, replicationStuck, stuckMs), "");
});

test("a refused artifact and a failed run are findings until the policy runs again", async (t) => {
  const [site, peer] = await Promise.all([openSite(t), openPeer(t)]);
  const { id: events } = await site.link(peer);
  const trigger = { type: "scheduled", cron: "0 0 0 29 2 *" } as const;
  const { id: scheduled } = await site.link(peer, { trigger, singleActiveReplication: true });
  peer.faults.intercept = (_, response) => Boolean(response.writeHead(403).end());
  await site.push("library/app:v1", "one");
  await runPolicy(site, scheduled);
  match(await problemsOf(site, replicationFailed), /replication run policy-2`/);
  await until(async () =>
    /app:v1 is not replicated/.test(await problemsOf(site, replicationStuck, stuckMs)),
  );
  peer.faults.intercept = null;
  await site.api("PUT", "/jobservice/queues/replication", { action: "pause" });
  const waiting = await startPolicy(site, scheduled);
  ok((await runPolicy(site, scheduled)).statusText.includes("skipped"));
  await site.api("PUT", "/jobservice/queues/replication", { action: "resume" });
  await ended(site, waiting);
  equal(await problemsOf(site, replicationFailed), "");
  await runPolicy(site, events);
  await until(async () => (await problemsOf(site, replicationStuck, stuckMs)) === "");
});
