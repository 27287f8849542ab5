import assert from "node:assert/strict";
import { test } from "node:test";
import { openPdClient } from "../../client/pd-client.ts";
import { withPdCluster } from "../../client/testing/pd-cluster.ts";
import { connectPlacement } from "../../store/store.ts";
import { callMemberApi } from "../members/index.ts";

test("the stores of a large cluster report their least safe timestamps less often", () =>
  withPdCluster(1, async (cluster) => {
    const { env } = cluster.world;
    await cluster.start(["pd-1"]);
    const connect = async (id: number) => {
      const client = openPdClient(env, cluster.transport(), cluster);
      const placement = await connectPlacement(env, client, new AbortController().signal);
      await placement.register({ id, address: `store-${id}:1`, statusAddress: "", labels: [] });
      await placement.reportSafeTs?.(id, 1n);
      return placement;
    };
    const first = await connect(1);
    const known = async (reported: bigint) => {
      await first.reportSafeTs?.(1, reported);
      const request = { method: "GET", path: "/pd/api/v1/min-resolved-ts/1" };
      const member = cluster.leader?.member ?? null;
      const { body } = await callMemberApi(member, request, cluster.transport().connect);
      return JSON.parse(body).min_resolved_ts;
    };
    assert.equal(await known(2n), 2);

    for (let id = 2; id <= 80; id++) await connect(id);
    assert.equal(await known(3n), 3);
    await env.clock.sleep(1_000);
    assert.equal(await known(4n), 3);
    await env.clock.sleep(1_001);
    assert.equal(await known(5n), 5);
  }));
