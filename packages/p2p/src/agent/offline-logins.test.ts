// Private images during an outage, on a cluster with two supernodes in simulated time.

import { deepEqual, equal, match } from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { test } from "node:test";
import { type Clock, err, IoError } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import { PrivateContent } from "../source/index.ts";
import type { RecordStore } from "../source/record-files.ts";
import { get } from "./testing/node.ts";
import {
  connectTo,
  play,
  type VirtualAgent,
  type VirtualCluster,
} from "./testing/virtual-cluster.ts";

const repository = "library/app";
const basic = (pair: string): string => `Basic ${btoa(pair)}`;
const login = basic("robot:right");
const maxAgeMs = 600_000;
/** Longer than any node caches an answer. */
const uncachedMs = 61_000;

interface Scene {
  readonly cluster: VirtualCluster;
  readonly clock: Clock;
  readonly agents: readonly [VirtualAgent, VirtualAgent];
  readonly supernodes: readonly { stop(): Promise<void> }[];
  /** Returns the distinct statuses of the requests for the tag, the manifest and the blobs. */
  pull(agent: VirtualAgent, authorization?: string): Promise<number[]>;
  /** Starts or ends an outage, and waits until cached answers have expired. */
  setDown(isDown: boolean): Promise<void>;
}

function playOutage(scene: (scene: Scene) => Promise<void>): Promise<void> {
  return play(async (cluster, clock) => {
    const disks = new Map<string, Map<string, unknown>>();
    const storeOf = <Item>(name: string): RecordStore<Item> => {
      const disk = disks.get(name) ?? new Map<string, unknown>();
      disks.set(name, disk);
      const save = (key: string, item: Item | null) =>
        void (item === null ? disk.delete(key) : disk.set(key, item));
      return { loaded: [...disk.values()] as Item[], save };
    };
    const slowHash = async (secret: string, salt: string) =>
      createHash("sha256")
        .update(salt + secret)
        .digest("hex");
    cluster.privateContentOf = (env, name) =>
      new PrivateContent(
        env,
        { records: storeOf(`${name} records`), verdicts: storeOf(`${name} verdicts`) },
        { maxAgeMs, digestMaxAgeMs: 10 * maxAgeMs, slowHash },
      );
    const { source } = cluster;
    source.close(repository, login);
    const small = ["a", "b", "c", "d", "e", "f"].map((text) => Buffer.from(text));
    const blobs: Digest[] = [...small, randomBytes(300_000)].map((blob) =>
      source.putBlob(repository, blob),
    );
    const digest = source.putManifest(repository, "v1", Buffer.from("{}"));
    cluster.supernodes = ["s1:8002", "s2:8002"];
    const supernodes = [cluster.supernode("s1"), cluster.supernode("s2")];
    await scene({
      cluster,
      clock,
      supernodes,
      agents: [cluster.agent("a"), cluster.agent("b")],
      async pull(agent, authorization = login) {
        const headers = { authorization };
        const answers = [
          await agent.manifest("v1", { headers, method: "HEAD" }),
          await agent.manifest(digest, { headers }),
        ];
        for (const blob of blobs) answers.push(await agent.get(blob, { headers }));
        return [...new Set(answers.map(({ status }) => status))];
      },
      async setDown(isDown) {
        source.fault = () => {
          if (isDown) throw new IoError("unreachable", "the registry is down");
        };
        await clock.sleep(uncachedMs);
      },
    });
  });
}

test("only the login that pulled gets the image on another node, and only until its grant expires", () =>
  playOutage(async ({ agents: [a, b], clock, pull, setDown }) => {
    deepEqual(await pull(a), [200]);
    deepEqual(await pull(a, basic("robot:wrong")), [401]);
    await setDown(true);
    for (const other of [basic("robot:wrong"), basic("other:right"), "Bearer token"]) {
      deepEqual([await pull(a, other), await pull(b, other)], [[502], [502]], other);
    }
    // Answers from records renew nothing.
    for (let round = 0; round < 4; round++) {
      deepEqual(await pull(b), [200]);
      await clock.sleep(maxAgeMs / 4);
    }
    deepEqual([await pull(a), await pull(b)], [[502], [502]]);
  }));

test("a grant opens no other repository, and a public repository gives none", () =>
  playOutage(async ({ agents: [a], cluster: { source }, pull, setDown }) => {
    const other = async (authorization: string): Promise<number> => {
      const url = "http://agent/v2/other/manifests/v1?ns=registry.example";
      return (await get(url, { ...connectTo(a.agent), headers: { authorization } })).status;
    };
    deepEqual(await pull(a), [200]);
    source.putManifest("other", "v1", Buffer.from("{ }"));
    equal(await other(login), 200);
    source.close("other", basic("owner:secret"));
    source.putManifest("other", "v1", Buffer.from("{  }"));
    await setDown(false);
    equal(await other(basic("owner:secret")), 200);
    await setDown(true);
    deepEqual([await other(basic("owner:secret")), await other(login)], [200, 502]);
  }));

test("a check of the tag renews the grant on the supernodes that own the layers", () =>
  playOutage(async ({ agents: [a, b], clock, pull, setDown }) => {
    deepEqual(await pull(a), [200]);
    await clock.sleep(2 * maxAgeMs);
    equal(
      (await a.manifest("v1", { headers: { authorization: login }, method: "HEAD" })).status,
      200,
    );
    await clock.sleep(1_000);
    await setDown(true);
    deepEqual(await pull(b), [200]);
  }));

test("a refusal on one node ends the grant everywhere, until the registry allows the login again", () =>
  playOutage(async ({ agents: [a, b], cluster, pull, setDown }) => {
    deepEqual([await pull(a), await pull(b)], [[200], [200]]);
    cluster.source.close(repository, basic("robot:new"));
    await setDown(false);
    equal((await a.manifest("v1", { headers: { authorization: login } })).status, 401);
    await a.stop();
    await setDown(true);
    deepEqual([await pull(b), await pull(cluster.agent("c"))], [[502], [502]]);
    cluster.source.close(repository, login);
    await setDown(false);
    deepEqual(await pull(b), [200]);
    await setDown(true);
    deepEqual(await pull(b), [200]);
  }));

test("supernodes that were down learn of a refusal when they return", () =>
  playOutage(async ({ agents: [a, b], cluster, pull, setDown, supernodes }) => {
    deepEqual([await pull(a), await pull(b)], [[200], [200]]);
    for (const supernode of supernodes) await supernode.stop();
    await setDown(true);
    deepEqual(await pull(b), [200]);
    cluster.source.close(repository, basic("robot:new"));
    await setDown(false);
    deepEqual(await pull(a), [401]);
    for (const name of ["s1", "s2"]) cluster.supernode(name);
    await setDown(true);
    deepEqual(await pull(b), [502]);
  }));

test("a pull policy's refusal withdraws the image from every node", () =>
  playOutage(async ({ agents: [a, b], cluster: { source }, pull, setDown }) => {
    deepEqual([await pull(a), await pull(b)], [[200], [200]]);
    await setDown(false);
    const { manifest } = source;
    source.manifest = async () => err({ status: 412, challenge: null, message: "vulnerable" });
    equal((await a.manifest("v1", { headers: { authorization: login } })).status, 412);
    source.manifest = manifest;
    await setDown(true);
    deepEqual(await pull(b), [502]);
  }));

test("a runtime is sent to the agent's token service, also during an outage", () =>
  playOutage(async ({ agents: [a], pull, setDown }) => {
    const tokenFor = async (headers: Record<string, string>): Promise<string> => {
      const { body } = await get("http://agent/token", { ...connectTo(a.agent), headers });
      return `Bearer ${JSON.parse(body.toString()).token}`;
    };
    for (const [isDown, anonymous] of [
      [false, 401],
      [true, 502],
    ] as const) {
      await setDown(isDown);
      const { headers, status } = await a.manifest("v1");
      equal(status, 401);
      match(headers["www-authenticate"] ?? "", /^Bearer realm="http:\/\/agent[:\d]*\/token"/);
      deepEqual(await pull(a, await tokenFor({ authorization: login })), [200]);
      deepEqual(await pull(a, await tokenFor({})), [anonymous]);
    }
  }));
