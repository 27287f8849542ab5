import { deepEqual, rejects } from "node:assert/strict";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import type { NodeId } from "../wire/messages.ts";
import { openEvictionList } from "./eviction-list.ts";
import { evictNode, readEvicted, readmitNode } from "./evictions.ts";
import { createRotatingCluster } from "./testing/rotating-cluster.ts";

test("an eviction on any supernode applies on all, and so does its undoing", async (context) => {
  const { agent, supernode, turn } = await createRotatingCluster(context);
  const [a, b] = [await supernode("a"), await supernode("b")];
  const [token, otherToken] = [a.token(), a.token()];
  const evicted = await agent("evicted", { address: a.address, token });
  const { node } = evicted.identity();
  await evictNode(b.directory, node);
  await turn();
  const added = await supernode("added");
  await turn();
  for (const { address } of [a, b, added]) {
    await rejects(evicted.connect(address), /was evicted/);
    await rejects(agent("new-key", { address, token }), /the join token is revoked/);
  }
  await agent("other", { address: b.address, token: otherToken });

  await b.cluster.evictions.save();
  await b.stop();
  await readmitNode(added.directory, node);
  await turn();
  const { address, directory } = await supernode("b");
  await rejects(agent("new-key", { address, token }), /the join token is revoked/);
  await turn();
  deepEqual([...(await readEvicted(directory))], []);
  await evicted.connect(a.address);
  await agent("new-key", { address, token });

  await rm(join(evicted.directory, "node.crt"));
  await agent("evicted", { address: a.address, token: otherToken });
  await evictNode(directory, node);
  await turn(2);
  await rejects(agent("third-key", { address, token: otherToken }), /the join token is revoked/);
});

test("a supernode that loses its files readmits no node on the others", async (context) => {
  const { supernode, turn } = await createRotatingCluster(context);
  const [a, b] = [await supernode("a"), await supernode("b")];
  const node = "a".repeat(32) as NodeId;
  await evictNode(a.directory, node);
  await turn(2);
  await b.cluster.evictions.save();
  for (const name of ["nodes.json", `${node}.evicted`]) await rm(join(b.directory, name));
  await turn(2);
  for (const { directory } of [a, b]) deepEqual([...(await readEvicted(directory))], [node]);
});

test("an eviction outlasts a record from a fast clock, and a damaged nodes.json", async (context) => {
  const { env, keys } = await createRotatingCluster(context);
  const node = "a".repeat(32) as NodeId;
  const readmitted = [{ node, version: 2 * env.clock.now(), isEvicted: false, token: "" }];
  const list = await openEvictionList(env, keys);
  await list.merge(readmitted);
  await evictNode(keys, node);
  await list.merge(readmitted);
  await writeFile(join(keys, "nodes.json"), "{");
  deepEqual([...(await openEvictionList(env, keys)).nodes], [node]);
});
