// A registry exchanges blocks with a scripted peer, on a clock that the test moves.

import { deepEqual, equal, match } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { err, ok } from "@sampan/env";
import { conceal, type Digest } from "@sampan/oci/model";
import { type ApiBlockPage, blockPageMax, withSnapshot } from "../../base/index.ts";
import { blockedPrefixes, listBlocks } from "../../content/index.ts";
import type { RegistryConnection } from "../registries/client.ts";
import { openSite } from "../replication/testing/sites.ts";
import { isBlockPage } from "./exchange.api.ts";
import { BlockSync } from "./sync.ts";

const digestOf = (n: number) => `sha256:${String(n).padStart(6, "0").padEnd(64, "a")}` as Digest;
const numbered = (length: number): Digest[] => Array.from({ length }, (_, n) => digestOf(n));

/** Responds to a fetch like a source that has blocked the sorted digests. */
function pageOf(digests: readonly Digest[], query: URLSearchParams): ApiBlockPage {
  const [state, after] = [String(digests.length), query.get("after") ?? ""];
  if (query.get("unless") === state)
    return { state, after, until: "", only_adds: true, blocks: [] };
  const rest = digests.filter((digest) => digest > after);
  const blocks = rest.slice(0, blockPageMax).map((digest) => {
    const foreign = digest === conceal(digest);
    return { digest, reason: "bad", created: 1, hops: 0, manifests: [], foreign };
  });
  const until = rest.length > blockPageMax ? (blocks.at(-1)?.digest ?? "") : "";
  return { state, after, until, only_adds: false, blocks };
}

async function openReceiver(t: TestContext) {
  const site = await openSite(t);
  let nowMs = 0;
  const env = { ...site.env, clock: { ...site.env.clock, monotonic: () => nowMs } };
  const sync = new BlockSync(env, site.store, isBlockPage);
  const exchange = (prefix: string, respond: (path: string) => unknown) => {
    const harborApi = { call: async ({ path }: { path: string }) => respond(path) };
    const registry = { id: 1, name: "peer", url: "" };
    const remote = { registry, harborApi } as unknown as RegistryConnection;
    return { remote, source: "library", prefix, signal: t.signal };
  };
  return {
    site,
    sync,
    exchange,
    fetch(prefix: string, digests: readonly Digest[], afterMs = 10_000): Promise<void> {
      nowMs += afterMs;
      return sync.pull(
        exchange(prefix, (path) => ok(pageOf(digests, new URLSearchParams(path.split("?")[1])))),
      );
    },
    stored: () => withSnapshot(site.store, listBlocks),
  };
}

test("an unchanged list is fetched again after 10 minutes, for an image that has arrived", async (t) => {
  const { site, fetch, stored } = await openReceiver(t);
  const { digest } = await site.push("library/elsewhere:1", "a");
  const recognized = async (afterMs: number) => {
    await fetch("library/upstream/", [conceal(digest)], afterMs);
    return (await stored()).flatMap(({ manifests }) => manifests);
  };
  deepEqual(await recognized(0), []);
  await site.push("library/upstream/app:1", "a");
  deepEqual(await recognized(590_000), []);
  deepEqual(await recognized(10_000), [digest]);
});

test("a fetch applies the undos after a page that does not fit", async (t) => {
  const { fetch, stored, sync } = await openReceiver(t);
  const last = digestOf(9_999);
  await fetch("library/", [last]);
  equal((await stored())[0]?.digest, last);
  await fetch("library/", numbered(1_201));
  match(sync.problems().join(), /the share of registry 1 is full/);
  const digests = (await stored()).map(({ digest }) => digest);
  deepEqual([digests.length, digests.includes(last)], [1_000, false]);
});

test("a push goes on after a page that does not fit, and not after another failure", async (t) => {
  const { fetch, exchange, sync } = await openReceiver(t);
  await fetch("library/", numbered(blockPageMax + 1));
  for (const [status, expected] of [
    [412, 2],
    [500, 1],
  ] as const) {
    let pages = 0;
    const refuse = () => err({ status, message: `page ${++pages}` });
    await sync.push(exchange(`to-${status}/`, refuse));
    equal(pages, expected);
  }
});

test("a block that comes plain for one project and concealed for others takes one place", async (t) => {
  const { fetch, stored } = await openReceiver(t);
  const digest = digestOf(1);
  const listed = async () => (await stored()).map((it) => [it.digest, blockedPrefixes(it)]);
  await fetch("a/", [conceal(digest)]);
  await fetch("b/", [digest]);
  await fetch("a/", [conceal(digest)]);
  deepEqual(await listed(), [[digest, ["b/", "a/"]]]);
  // A node takes only the first prefixes, so the project that has the image must be among them.
  await fetch("c/", [digest]);
  deepEqual(await listed(), [[digest, ["b/", "c/", "a/"]]]);
  for (const prefix of ["b/", "c/"]) await fetch(prefix, []);
  deepEqual(await listed(), [[digest, ["a/"]]]);
  await fetch("a/", []);
  deepEqual(await listed(), []);
});
