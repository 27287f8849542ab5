import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { pulledAgoHeader } from "@sampan/oci/model";
import { imageOf, openProxyWorld } from "./testing/proxy-world.ts";

const [one, last] = [imageOf("one"), imageOf("last")];
const pathOf = ({ manifest }: typeof one) => `team/app/manifests/${manifest.digest}`;

async function openCache(context: TestContext) {
  const world = await openProxyWorld(context);
  const { upstream, send, env } = world;
  upstream.add(one, "v1");
  await world.pull("v1", one);
  await world.stored("v1");
  upstream.requests.length = 0;
  return {
    ...world,
    /** The reports of a repository are sent in order, so one more marks their end. */
    async reported(): Promise<string[]> {
      const headers = { [pulledAgoHeader]: "0" };
      assert.equal((await send("HEAD", `/v2/hub/${pathOf(last)}`, { headers })).status, 404);
      while (!upstream.reports.includes(pathOf(last))) await env.clock.sleep(20);
      return upstream.reports.slice(0, -1);
    },
  };
}

test("cached pulls by digest are reported, with a GET only if the upstream needs it", async (context) => {
  const check = async (reportHeaders: Record<string, string>, gets: number): Promise<void> => {
    const { upstream, get, reported } = await openCache(context);
    upstream.reportHeaders = reportHeaders;
    await get(`manifests/${one.manifest.digest}`);
    assert.ok((await reported()).includes(pathOf(one)));
    const sent = upstream.requests.filter((each) => each === `GET ${pathOf(one)}`);
    assert.equal(sent.length, gets);
  };
  await Promise.all([
    check({ [pulledAgoHeader]: "0" }, 0),
    check({ "docker-ratelimit-source": "192.0.2.1" }, 0),
    check({}, 1),
  ]);
});

test("a miss, a plain HEAD and a copy are not reported, and a report fetches nothing", async (context) => {
  const { upstream, send, reported } = await openCache(context);
  await send("HEAD", `/v2/hub/${pathOf(one)}`);
  await send("GET", `/v2/hub/${pathOf(one)}`, {
    headers: { "user-agent": "harbor-registry-client" },
  });
  assert.deepEqual(await reported(), []);
  assert.deepEqual(upstream.requests, []);
});

test("a runtime's HEAD of a cached tag is reported", async (context) => {
  const { send, reported } = await openCache(context);
  const headers = { "user-agent": "containerd/2.1.0" };
  await send("HEAD", "/v2/hub/team/app/manifests/v1", { headers });
  assert.deepEqual(await reported(), [pathOf(one)]);
});
