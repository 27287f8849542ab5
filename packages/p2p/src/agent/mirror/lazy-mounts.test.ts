// The requests of stargz-snapshotter, before and after the rotation of its login.

import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "@sampan/env";
import { computeDigest } from "@sampan/oci/model";
import { get } from "../testing/node.ts";
import { MiB } from "../testing/parts.ts";
import {
  connectTo,
  play,
  type VirtualAgent,
  type VirtualCluster,
} from "../testing/virtual-cluster.ts";

const content = Buffer.alloc(2 * MiB, "a layer");
const digest = computeDigest(content);
const blobUrl = `http://localhost/v2/library/app/blobs/${digest}?ns=registry.example`;
const file = content.subarray(MiB, MiB + 100);

function send({ agent }: VirtualAgent, url: string, login: string, range: string) {
  const authorization = `Bearer sampan-agent.${Buffer.from(login).toString("base64url")}`;
  const headers = { "user-agent": "Go-http-client/1.1", range, ...(login && { authorization }) };
  return get(url, { ...connectTo(agent), headers });
}
const check = (agent: VirtualAgent, url: string, login: string) =>
  send(agent, url, login, "bytes=0-1");
const read = (agent: VirtualAgent, url: string, login = "old") =>
  send(agent, url, login, `bytes=${MiB}-${MiB + 99}`);

async function mountAndRotate(cluster: VirtualCluster, clock: Clock) {
  const { source } = cluster;
  source.hasPieceHashes = true;
  source.putBlob("library/app", content);
  source.close("library/app", "old");
  cluster.supernode();
  const agent = cluster.agent("a");
  match((await check(agent, blobUrl, "")).headers["www-authenticate"] ?? "", /sampan-agent/);
  const { headers, status } = await check(agent, blobUrl, "old");
  equal(status, 300);
  source.close("library/app", "new");
  await clock.sleep(70_000);
  return { agent, url: headers.location ?? "" };
}

test("the agent reports a layer as mounted only while the snapshotter asks for it", () =>
  play(async (cluster, clock) => {
    const { agent, url } = await mountAndRotate(cluster, clock);
    const ask = async () => (await get(`${blobUrl}&mounted`, connectTo(agent.agent))).status;
    equal(await ask(), 410);
    await read(agent, url);
    equal(await ask(), 204);
    await clock.sleep(121_000);
    equal(await ask(), 410);
  }));

test("a mount's read waits for a new login, also across a restart of the agent", () =>
  play(async (cluster, clock) => {
    const { agent, url } = await mountAndRotate(cluster, clock);
    equal((await read(agent, url)).status, 503);
    const asked = cluster.source.asked.length;
    equal((await read(agent, url)).status, 503);
    equal(cluster.source.asked.length, asked);

    await agent.stop();
    const restarted = cluster.agent("a", agent.pieces);
    equal((await read(restarted, url)).status, 503);
    equal((await check(restarted, url, "new")).status, 300);
    deepEqual((await read(restarted, url)).body, file);

    cluster.source.close("library/app", "newest");
    await clock.sleep(70_000);
    for (const login of ["own", "borrowed"]) equal((await read(restarted, url)).status, 503, login);
  }));

test("a lent login serves only an existing mount, and only while the registry accepts it", () =>
  play(async (cluster, clock) => {
    const { agent, url } = await mountAndRotate(cluster, clock);
    const lend = async (authorization: string) =>
      (await get(`${blobUrl}&lend`, { ...connectTo(agent.agent), headers: { authorization } }))
        .status;
    equal(await lend("wrong"), 401);
    equal((await check(agent, url, "old")).status, 401);
    equal(await lend("new"), 204);
    equal((await check(agent, url, "old")).status, 206);
    deepEqual((await read(agent, url)).body, file);
    equal((await check(agent, blobUrl, "old")).status, 401);
    equal((await check(agent, url, "another")).status, 401);

    cluster.source.close("library/app", "old");
    await clock.sleep(70_000);
    equal((await check(agent, url, "old")).status, 401);
    equal((await check(agent, url, "old")).status, 206);
  }));

test("a shared base may be reconnected in another repository, but not in another registry", () =>
  play(async (cluster, clock) => {
    const { agent, url } = await mountAndRotate(cluster, clock);
    equal((await read(agent, url)).status, 503);
    equal((await check(agent, blobUrl.replace(".example", ".test"), "new")).status, 300);
    equal((await read(agent, url)).status, 503);
    await clock.sleep(600_000);
    equal((await read(agent, url)).status, 503);
    cluster.source.putBlob("library/other", content);
    await check(agent, blobUrl.replace("/app/", "/other/"), "");
    deepEqual((await read(agent, url)).body, file);
  }));

test("the old login gets nothing but reads of its own mount", () =>
  play(async (cluster, clock) => {
    const { agent, url } = await mountAndRotate(cluster, clock);
    const other = cluster.source.putBlob("library/app", Buffer.alloc(2 * MiB));
    for (const each of [digest, other]) await check(agent, blobUrl.replace(digest, each), "new");
    const refused = [
      await check(agent, blobUrl, "old"),
      await check(agent, url, "old"),
      await read(agent, blobUrl),
      await read(agent, url, ""),
      await read(agent, url, "another"),
      await read(agent, `${blobUrl}&grant=${"0".repeat(64)}`),
      await read(agent, url.replace(digest, other)),
      await read(agent, url.replace(".example", ".test")),
      await read(cluster.agent("b"), url),
    ];
    for (const [index, { status }] of refused.entries()) equal(status, 401, `request ${index}`);
    const headers = { authorization: "new", range: "bytes=0-1" };
    equal((await agent.get(digest, { headers })).status, 206);
  }));

test("a failed check has no challenge, and its login rests for all layers", () =>
  play(async (cluster, clock) => {
    const { agent, url } = await mountAndRotate(cluster, clock);
    const other = cluster.source.putBlob("library/app", Buffer.alloc(2 * MiB));
    equal((await check(agent, url, "old")).headers["www-authenticate"], undefined);
    const asked = cluster.source.asked.length;
    equal((await check(agent, blobUrl.replace(digest, other), "old")).status, 401);
    equal((await read(agent, url)).status, 503);
    equal(cluster.source.asked.length, asked);
    cluster.source.close("library/app", "old");
    await clock.sleep(31_000);
    equal((await check(agent, url, "old")).status, 206);
  }));

test("a snapshotter on another machine is not asked for its password", () =>
  play(async (cluster, clock) => {
    const { agent } = await mountAndRotate(cluster, clock);
    const { headers, status } = await check(agent, blobUrl.replace("localhost", "agent"), "");
    equal(status, 401);
    doesNotMatch(headers["www-authenticate"] ?? "", /sampan-agent/);
  }));
