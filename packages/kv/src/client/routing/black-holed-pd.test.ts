// The PD leader is cut off by a link that drops packets, so calls to it get no error.

import assert from "node:assert/strict";
import { test } from "node:test";
import { callMemberApi } from "../../pd/members/index.ts";
import { openClient } from "../client.ts";
import { openPdClient } from "../pd-client.ts";
import { type PdCluster, withPdCluster } from "../testing/pd-cluster.ts";
import type { CallOptions, Transport } from "../transport.ts";

const names = ["pd-1", "pd-2", "pd-3"];
/** In virtual time: one interval between checks, and the wait for a silent member. */
const delayMsMax = 1_000;

type Calls = Record<string, (request: unknown, options?: CallOptions) => unknown>;

/** Unary calls to the member that is cut off, and its responses on streams, hang until aborted. */
function blackHoled(cluster: PdCluster): Transport {
  const connect: Transport["connect"] = (address) => {
    const connection = cluster.transport().connect(address);
    const isCut = () => cluster.cutOff !== null && cluster.addressOf(cluster.cutOff) === address;
    const hang = ({ signal }: CallOptions = {}) =>
      new Promise<never>((_, reject) => {
        signal?.addEventListener("abort", () => reject(new Error("cancelled")));
      });
    async function* relay(responses: AsyncIterable<unknown>, options?: CallOptions) {
      const iterator = responses[Symbol.asyncIterator]();
      for (;;) yield (await (isCut() ? hang(options) : iterator.next())).value;
    }
    return {
      close: () => connection.close(),
      client: (service) => {
        const calls = Object.entries(connection.client(service) as Calls).map(([name, call]) => [
          name,
          (request: unknown, options?: CallOptions) => {
            if (name === "Tso")
              return relay(call(request, options) as AsyncIterable<unknown>, options);
            return isCut() ? hang(options) : call(request, options);
          },
        ]);
        return Object.fromEntries(calls);
      },
    };
  };
  return { connect };
}

/** Returns how long after the election of the next leader `call` succeeded. */
async function delayAfterElection(cluster: PdCluster, call: () => Promise<unknown>) {
  const { clock } = cluster.world.env;
  await call();
  const old = cluster.leader;
  cluster.cutOff = old?.name ?? null;
  const answered = call().then(() => clock.monotonic());
  while (!cluster.members.some((each) => each !== old && each.member?.isLeading)) {
    await clock.sleep(10);
  }
  const electedMs = clock.monotonic();
  return (await answered) - electedMs;
}

for (const seed of [1, 2, 3]) {
  test(`a call moves to the new PD leader soon after its election (seed ${seed})`, () =>
    withPdCluster(seed, async (cluster) => {
      await cluster.start(names);
      const link = openPdClient(cluster.world.env, blackHoled(cluster), cluster);
      const delayMs = await delayAfterElection(cluster, () =>
        link.reach(({ header, pd }, signal) => pd.GetMinTS({ header }, { signal })),
      );
      link.close();
      assert.ok(delayMs < delayMsMax, `${delayMs} ms`);
    }));

  test(`so does the timestamp stream (seed ${seed})`, () =>
    withPdCluster(seed, async (cluster) => {
      await cluster.start(names);
      const parts = { transport: blackHoled(cluster) };
      const client = await openClient(cluster.world.env, parts, { endpoints: cluster.endpoints });
      const delayMs = await delayAfterElection(cluster, () => client.timestamp());
      await client.close();
      assert.ok(delayMs < delayMsMax, `${delayMs} ms`);
    }));
}

test("a silent first endpoint does not delay a new client by a timeout", () =>
  withPdCluster(1, async (cluster) => {
    const { clock } = cluster.world.env;
    await cluster.start(names);
    cluster.cutOff = "pd-1";
    await clock.sleep(10_000);
    const startMs = clock.monotonic();
    const link = openPdClient(cluster.world.env, blackHoled(cluster), cluster);
    const { address } = await link.leader();
    link.close();
    assert.equal(address, cluster.addressOf(cluster.leader?.name ?? ""));
    assert.ok(clock.monotonic() - startMs < delayMsMax);
  }));

test("a member stops forwarding an HTTP request to a leader that it cannot connect to", () =>
  withPdCluster(1, async (cluster) => {
    const { clock } = cluster.world.env;
    await cluster.start(names);
    await clock.sleep(5_000);
    const old = cluster.leader;
    const follower = cluster.members.find((each) => each !== old)?.member ?? null;
    cluster.cutOff = old?.name ?? null;
    const connect = (url: string) => {
      return {
        ...blackHoled(cluster).connect(url.replace("http://", "")),
        isConnecting: () => true,
      };
    };
    const request = { method: "GET", path: "/pd/api/v1/leader" };
    const response = await Promise.race([
      callMemberApi(follower, request, connect, clock),
      clock.sleep(10_000),
    ]);
    assert.equal(response?.status, 503);
    assert.match(response.body, /no longer the leader/);
  }));
