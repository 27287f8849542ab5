// An agent and a supernode whose sources for one registry name are different hosts.

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { err } from "@sampan/env";
import { createMemorySource } from "../../source/index.ts";
import { tokenLifeMs } from "../supernodes/upstreams.ts";
import { runSupernode } from "../testing/parts.ts";
import { play, type VirtualCluster } from "../testing/virtual-cluster.ts";

const content = Buffer.from("private");
const withToken = { headers: { authorization: "Bearer good" } };

/** Makes the source private, with a token service at `host`. Returns the credentials it sees. */
function protect(source: VirtualCluster["source"], host: string): string[] {
  const seen: string[] = [];
  const { find } = source;
  const challenge = `Bearer realm="https://${host}/token",service="registry"`;
  source.find = async (wanted, signal) => {
    if (wanted.credential === "") return err({ status: 401, challenge, message: "log in" });
    seen.push(wanted.credential);
    return await find(wanted, signal);
  };
  return seen;
}

for (const first of ["supernode", "agent"]) {
  for (const host of ["mirror.example", "registry.example"]) {
    test(`a token for the ${first}'s route, if the supernode reads ${host}`, async () => {
      await play(async (cluster, clock) => {
        const source = createMemorySource();
        const digest = source.putBlob("library/app", content);
        cluster.source.putBlob("library/app", content);
        const atSupernode = protect(source, host);
        const atAgent = protect(cluster.source, "registry.example");
        const start = () => {
          const { keys, network, world } = cluster;
          return runSupernode(
            world.env,
            { keys, network, source },
            { name: "supernode", others: [] },
          );
        };
        let supernode = first === "supernode" ? start() : null;
        const agent = cluster.agent("a");
        equal((await agent.get(digest)).status, 401);

        await supernode?.stop();
        supernode = supernode === null ? start() : null;
        await clock.sleep(10_000);
        const got = await agent.get(digest, withToken);
        const seen = first === "supernode" ? atAgent : atSupernode;
        if (host === "registry.example") deepEqual([got.status, seen], [200, ["Bearer good"]]);
        else {
          deepEqual([got.status, seen], [403, []]);
          match(got.body.toString(), /give both the same --upstreams/);
        }
        await supernode?.stop();
      });
    });
  }
}

/** Starts a supernode that reads `registry.example` from `host`. */
function supernodeAt(cluster: VirtualCluster, name: string, host: string) {
  const { keys, network, world } = cluster;
  const source = createMemorySource();
  source.putBlob("library/app", content);
  const seen = protect(source, host);
  const upstreams = [{ registry: "registry.example", host, prefix: "" }];
  const settings = { name, others: [], upstreams };
  return { seen, ...runSupernode(world.env, { keys, network, source }, settings) };
}

for (const restarts of [false, true]) {
  for (const host of ["mirror.example", "registry.example"]) {
    const agentState = restarts ? "has restarted" : "saw no challenge";
    test(`a token for ${host}, if the supernode fails and the agent ${agentState}`, () =>
      play(async (cluster, clock) => {
        const digest = cluster.source.putBlob("library/app", content);
        const atAgent = protect(cluster.source, "registry.example");
        const supernode = supernodeAt(cluster, "supernode", host);
        let agent = cluster.agent("a");
        equal((await agent.get(digest, withToken)).status, 200);
        await supernode.stop();
        if (restarts) {
          await agent.stop();
          agent = cluster.agent("a");
        }
        await clock.sleep(10_000);
        const { status } = await agent.get(digest, withToken);
        deepEqual(
          [status, atAgent],
          host === "mirror.example" ? [403, []] : [200, ["Bearer good"]],
        );
        await clock.sleep(tokenLifeMs);
        equal((await agent.get(digest)).status, 401);
      }));
  }
}

test("a mirror's token does not reach a second supernode that reads the original registry", () =>
  play(async (cluster, clock) => {
    const digest = cluster.source.putBlob("library/app", content);
    const atAgent = protect(cluster.source, "registry.example");
    const mapped = supernodeAt(cluster, "s1", "mirror.example");
    const plain = supernodeAt(cluster, "s2", "registry.example");
    cluster.supernodes = [mapped.address, plain.address];
    const agent = cluster.agent("a");
    await clock.sleep(1_000);
    match((await agent.get(digest)).headers["www-authenticate"] ?? "", /mirror\.example/);
    equal((await agent.get(digest, withToken)).status, 200);
    await mapped.stop();
    await clock.sleep(10_000);
    deepEqual([(await agent.get(digest, withToken)).status, plain.seen, atAgent], [403, [], []]);
    await plain.stop();
  }));

for (const host of ["mirror.example", "registry.example"]) {
  test(`a password for ${host} reaches no other host when its supernode fails`, () =>
    play(async (cluster, clock) => {
      const password = `Basic ${btoa("ann:secret")}`;
      const withPassword = { headers: { authorization: password } };
      const digest = cluster.source.putBlob("library/app", content);
      const atAgent = protect(cluster.source, "registry.example");
      const first = supernodeAt(cluster, "s1", host);
      const plain = supernodeAt(cluster, "s2", "registry.example");
      cluster.supernodes = [first.address, plain.address];
      const agent = cluster.agent("a");
      await clock.sleep(1_000);
      equal((await agent.get(digest)).status, 401);
      await first.stop();
      await clock.sleep(10_000);
      const { status } = await agent.get(digest, withPassword);
      const seen = [...new Set([...plain.seen, ...atAgent])];
      deepEqual([status, seen], host === "mirror.example" ? [403, []] : [200, [password]]);
      await plain.stop();
    }));
}
