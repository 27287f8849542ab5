// A rebuild of a PD with three members, whose leader changes meanwhile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { openPdClient } from "../client/pd-client.ts";
import { type PdCluster, withPdCluster } from "../client/testing/pd-cluster.ts";
import { callMemberApi } from "../pd/members/index.ts";
import { readRecords, regionPrefix } from "../pd/records.ts";
import { offerOfLongKeys } from "./testing/offers.ts";

const length = 1_100;

/** Sends the request to a member that must forward it. */
async function askFollower(cluster: PdCluster, method: string, path: string) {
  const { clock } = cluster.world.env;
  const find = () =>
    cluster.members.find(({ member, name }) => {
      const leader = member?.leader?.name;
      return name !== leader && leader !== undefined && leader === cluster.leader?.name;
    });
  while (find() === undefined) await clock.sleep(50);
  const request = { method, path: `/pd/api/v1/${path}`, body: '{"stores":[]}' };
  const connect = (url: string) => cluster.transport().connect(url.replace("http://", ""));
  const { body, status } = await callMemberApi(find()?.member ?? null, request, connect);
  return { status, ...JSON.parse(body) };
}

test("a rebuild that loses its leader says so through any member, and can be repeated", () =>
  withPdCluster(1, async (cluster) => {
    const { env } = cluster.world;
    await cluster.start(["pd-1", "pd-2", "pd-3"]);
    const rebuild = async () => {
      const pd = openPdClient(env, cluster.transport(), cluster);
      await pd.reach(({ pd }) => pd.SyncRecovery(offerOfLongKeys(length, 10_000)));
      pd.close();
      return await askFollower(cluster, "POST", "recovery/rebuild");
    };
    const interrupted = rebuild();
    const hasBegun = async ({ leader } = cluster) =>
      leader !== null && (await readRecords(leader.node.data, regionPrefix)).length > 0;
    while (!(await hasBegun())) await env.clock.sleep(1);
    cluster.cutOff = cluster.leader?.name ?? null;
    await env.clock.sleep(10_000);
    cluster.cutOff = null;
    const { error, status } = await interrupted;
    assert.equal(status, 503);
    assert.match(error, /was interrupted: another member is the leader; run sampan kv recover/);

    await env.clock.sleep(2_000);
    assert.equal((await rebuild()).status, 200);
    await env.clock.sleep(2_000);
    assert.equal((await askFollower(cluster, "GET", "regions/count")).count, length);
  }));
