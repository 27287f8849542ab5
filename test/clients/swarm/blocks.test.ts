// A block reaches a node that was offline. Every node is a real process.

import { deepEqual, equal, match } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freeAddress } from "@sampan/env/testing/ports";
import { buildImage } from "@sampan/oci/testing";
import type { ApiPendingBlocks, ApiSupernodeBlocks } from "@sampan/registry/schema";
import { filesLayer } from "@sampan/scanner/testing";
import { waitFor } from "../../harness/wait.ts";
import { createRegistryClient } from "../replication/registry-client.ts";
import { type AgentNode, sampan, startAgent, startNode, startSupernode } from "./cluster.ts";

const login = { username: "admin", password: "Blocks-test-1" };
const preheatToken = "the-shared-preheat-token";
const controlToken = "the-shared-control-token";

test("a node that was offline refuses a blocked image, also with the registry down", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "sampan-blocks-"));
  const running: { stop(): Promise<unknown> }[] = [];
  context.after(async () => {
    await Promise.all(running.map((each) => each.stop()));
    await rm(folder, { recursive: true, force: true });
  });
  const [host, jobPort] = [await freeAddress(), await freeAddress()];
  const supernode = await startSupernode(join(folder, "supernode"), {
    SAMPAN_PREHEAT_TOKEN: preheatToken,
    SAMPAN_CONTROL_TOKEN: controlToken,
    SAMPAN_PREHEAT_LISTEN: jobPort,
  });
  const controlFile = join(folder, "control-token");
  await writeFile(controlFile, "not-the-token-of-the-supernode");
  running.push({ stop: () => supernode.daemon.stop() });
  const startRegistry = async () => {
    const environment = {
      SAMPAN_PREHEAT_TOKEN: preheatToken,
      SAMPAN_CONTROL_TOKEN_FILE: controlFile,
      SAMPAN_DATA: join(folder, "registry"),
      SAMPAN_LISTEN: host,
      SAMPAN_ADVISORY_FEED: "off",
      SAMPAN_ADMIN_PASSWORD: login.password,
      SAMPAN_SUPERNODE_URLS: `http://${jobPort}`,
    };
    const options = { adminListen: await freeAddress(), environment, logFile: join(folder, "log") };
    const daemon = await startNode(["serve", "registry"], options);
    running.push(daemon);
    return daemon;
  };
  const registry = await startRegistry();
  const addAgent = async (name: string): Promise<AgentNode> => {
    const { invitation } = supernode;
    const environment = { SAMPAN_DEFAULT_REGISTRY: host };
    const agent = await startAgent({ folder: join(folder, name), invitation, environment });
    running.push(agent);
    return agent;
  };
  const [online, offline] = [await addAgent("online"), await addAgent("offline")];
  const command = (...args: string[]) =>
    sampan(args, { SAMPAN_URL: `http://${host}`, SAMPAN_PASSWORD: login.password });
  const pendingIs = (counts: number[]) =>
    waitFor(`pending nodes: ${counts}`, async () => {
      const pending: ApiPendingBlocks = JSON.parse(await command("block", "pending", "--json"));
      const found = pending.blocks.map(({ pending_count }) => pending_count);
      return pending.node_count === 2 && found.join() === counts.join();
    });
  const statusAt = async ({ mirror }: AgentNode, path: string): Promise<number> => {
    const response = await fetch(`http://${mirror}/v2/library/app/${path}`);
    await response.arrayBuffer();
    return response.status;
  };
  const cacheOf = (role: string, name: string) =>
    sampan([role, "cache", "list", "--json", "--data", join(folder, name, "data")]);
  const callJobPort = (method: string, path: string, body?: object) => {
    const headers = {
      authorization: `Bearer ${preheatToken}`,
      "sampan-control-token": controlToken,
    };
    return fetch(`http://${jobPort}${path}`, { method, headers, body: JSON.stringify(body) });
  };

  const client = createRegistryClient(`http://${host}`, login);
  const pushAndPull = async (tag: string) => {
    await client.push("library/app", buildImage([filesLayer({ data: randomBytes(600_000) })]), tag);
    const response = await fetch(`http://${online.mirror}/v2/library/app/manifests/${tag}`);
    const { layers } = (await response.json()) as { layers: [{ digest: string }] };
    const layer = layers[0].digest;
    for (const agent of [online, offline])
      for (const path of [`manifests/${tag}`, `blobs/${layer}`])
        equal(await statusAt(agent, path), 200);
    return { digest: response.headers.get("docker-content-digest") ?? "", layer };
  };
  const [bad, good] = [await pushAndPull("bad"), await pushAndPull("good")];
  await pendingIs([]);
  await offline.stop();

  // With only the preheat token, the block stays at the registry, which names the remedy.
  const remedy = /refuses blocks.*--control-token-file.*--preheat-manages-nodes/;
  match(await command("block", "add", "library/app:bad", "--reason", "it leaks", "--json"), remedy);
  await pendingIs([2]);
  match(await command("block", "pending", "--json"), remedy);
  await writeFile(controlFile, controlToken);
  await pendingIs([1]);
  equal(await statusAt(online, "manifests/bad"), 451);
  for (const [role, name] of [
    ["agent", "online"],
    ["supernode", "supernode"],
  ] as const) {
    await waitFor("the layer to go", async () => !(await cacheOf(role, name)).includes(bad.layer));
    match(await cacheOf(role, name), new RegExp(good.layer));
  }

  // The control token lifts no other registry's blocks.
  const { lists } = (await (await callJobPort("GET", "/blocks")).json()) as ApiSupernodeBlocks;
  const id = lists[0]?.id;
  const empty = { id, secret: "another", version: 2 ** 47, registry: host, entries: [] };
  equal((await callJobPort("PUT", "/blocks", empty)).status, 200);
  equal((await callJobPort("PUT", "/blocks", { ...empty, entries: [{}] })).status, 422);
  equal((await callJobPort("DELETE", `/blocks/${id}`)).status, 403);

  // The supernode has not seen the node since its restart.
  await supernode.restart();
  await pendingIs([1]);
  match(await command("block", "list"), /1 of 2/);

  await registry.stop();
  await supernode.restart();
  await offline.restart();
  const served = async (agent: AgentNode) => [
    await statusAt(agent, `manifests/${bad.digest}`),
    (await statusAt(agent, "manifests/bad")) === 200,
    await statusAt(agent, `manifests/${good.digest}`),
  ];
  deepEqual(await served(offline), [451, false, 200]);
  await supernode.daemon.stop();
  await offline.restart(undefined, { isRefused: true });
  deepEqual(await served(offline), [451, false, 200]);

  await supernode.restart();
  await startRegistry();
  await pendingIs([]);
  await command("block", "remove", bad.digest);
  for (const agent of [online, offline])
    await waitFor("the undo", async () => (await statusAt(agent, "manifests/bad")) === 200);
});
