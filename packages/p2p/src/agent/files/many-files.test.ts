// Small files, directories of many files, and files that a node has under another name.

import { deepEqual, equal, ok } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { computeDigest } from "@sampan/oci/model";
import type { FileRequest } from "../../files/index.ts";
import { memoryBytesMax } from "../../supernode/files/small-files.ts";
import { inlineFileBytesMax } from "../../wire/inline-files.ts";
import { MiB } from "../testing/parts.ts";
import { play } from "../testing/virtual-cluster.ts";
import type { SwarmFiles } from "./files.ts";

const { signal } = new AbortController();
const small = randomBytes(inlineFileBytesMax);
const large = randomBytes(MiB);

function fileOf(name: string, given: Partial<FileRequest> = {}): FileRequest {
  return { url: `https://files.example/${name}`, headers: [], filteredQueryParams: [], ...given };
}

/** Downloads as `dfget` does. Returns the content, or the status of the refusal. */
async function get(source: SwarmFiles, file: FileRequest): Promise<Buffer | number> {
  const found = await source.describe(file, signal);
  if (!found.ok) return found.error.status;
  const { content, info } = found.value;
  if (content !== undefined) return Buffer.from(content.bytes);
  const read = await source.read(file, info, { start: 0, end: null }, signal);
  return read.ok ? await buffer(read.value) : read.error.status;
}

test("a small file needs no swarm, and the origin sends it once for all nodes", () =>
  play(async (cluster) => {
    const file = fileOf("a");
    cluster.files.put(file.url, small);
    const { supernode } = cluster.supernode();
    const fetch = (name: string) => get(cluster.agent(name).agent.filesFromSwarm, file);
    const all = [...(await Promise.all([fetch("a"), fetch("b")])), await fetch("c")];
    deepEqual(all, [small, small, small]);
    deepEqual([cluster.files.counts.bytes, supernode.status().swarms], [small.length, []]);
    equal(supernode.totals().supernodeBytes, 3 * small.length);

    // A hard link or an agent of the previous release needs the file's swarm.
    const { filesFromSwarm } = cluster.agent("d").agent;
    const info = await filesFromSwarm.stat(file, signal);
    ok(info.ok);
    const read = await filesFromSwarm.read(file, info.value, { start: 0, end: null }, signal);
    ok(read.ok);
    deepEqual([await buffer(read.value), await fetch("e")], [small, small]);
    equal(cluster.files.counts.bytes, small.length);
  }));

test("a cached small file goes only to callers whom the origin accepts now, in its latest version", () =>
  play(async (cluster) => {
    const as = (login: string) => fileOf("a", { headers: [["authorization", login]] });
    const { url } = as("");
    cluster.files.put(url, small, { authorization: "right", version: "1" });
    cluster.supernode();
    const { files } = cluster.agent("a").agent;
    deepEqual(await get(files, as("right")), small);
    deepEqual([await get(files, as("wrong")), await get(files, fileOf("a"))], [401, 401]);
    cluster.files.put(url, small, { authorization: "rotated", version: "1" });
    equal(await get(files, as("right")), 401);
    cluster.files.put(url, large.subarray(0, small.length), { authorization: "right" });
    deepEqual(await get(files, as("right")), large.subarray(0, small.length));
  }));

test("a small file that is overwritten during its read is not given out", () =>
  play(async (cluster) => {
    const file = fileOf("a");
    cluster.files.put(file.url, small);
    const { read } = cluster.files;
    cluster.files.read = async (...request) => {
      const opened = await read(...request);
      cluster.files.put(file.url, small);
      return opened;
    };
    cluster.supernode();
    const found = await cluster.agent("a").agent.files.describe(file, signal);
    ok(found.ok);
    equal(found.value.content, undefined);
  }));

test("small files beyond the supernode's memory come from its cache", () =>
  play(async (cluster) => {
    const count = memoryBytesMax / small.length + 10;
    const files = Array.from({ length: count }, (_, index) => fileOf(`${index}`));
    for (const { url } of files) cluster.files.put(url, small);
    cluster.supernode();
    for (const name of ["a", "b"]) {
      const { filesFromSwarm } = cluster.agent(name).agent;
      for (const file of files) deepEqual(await get(filesFromSwarm, file), small);
    }
    equal(cluster.files.counts.reads, count);
  }));

test("a supernode of the previous release supplies a small file through its swarm", () =>
  play(async (cluster) => {
    cluster.files.put(fileOf("a").url, small);
    const { supernode } = cluster.supernode("supernode", [], 6);
    deepEqual(await get(cluster.agent("a").agent.filesFromSwarm, fileOf("a")), small);
    equal(supernode.status().swarms.length, 1);
  }));

test("delivered files give way, so that more than 1,024 go through the swarm", () =>
  play(async (cluster) => {
    const content = small.subarray(0, 10);
    cluster.supernode();
    const { filesFromSwarm } = cluster.agent("a").agent;
    for (let index = 0; index < 1_030; index++) {
      const file = fileOf(`${index}`);
      cluster.files.put(file.url, content, { version: "1" });
      const info = { bytes: content.length, version: "1", ranges: true, headers: {} };
      const read = await filesFromSwarm.read(file, info, { start: 0, end: null }, signal);
      ok(read.ok, `file ${index} was refused`);
      deepEqual(await buffer(read.value), content);
    }
  }));

const digest = computeDigest(large);

for (const earlier of ["a file with that digest", "a file without a digest", "a blob"]) {
  test(`a file is not downloaded if the node has its content as ${earlier}`, () =>
    play(async (cluster, clock) => {
      for (const name of ["old", "new"]) cluster.files.put(fileOf(name).url, large);
      cluster.source.putBlob("library/app", large);
      cluster.supernode();
      const node = cluster.agent("a");
      if (earlier === "a blob") await node.get(digest);
      else
        await get(node.agent.files, fileOf("old", earlier.includes("without") ? {} : { digest }));
      await clock.sleep(100);
      const before = cluster.files.counts.bytes;
      deepEqual(await get(node.agent.files, fileOf("new", { digest })), large);
      ok(cluster.files.counts.bytes - before <= 8 * 1024);
    }));
}

test("knowing a digest gives no access to a cached file", () =>
  play(async (cluster, clock) => {
    const secret = fileOf("secret", { headers: [["authorization", "right"]], digest });
    cluster.files.put(secret.url, large, { authorization: "right" });
    const own = Buffer.alloc(large.length);
    cluster.files.put(fileOf("own").url, own);
    cluster.supernode();
    const { files } = cluster.agent("a").agent;
    await get(files, secret);
    await clock.sleep(100);
    const info = await files.stat(secret, signal);
    ok(info.ok);
    deepEqual(await get(files, fileOf("own", { digest })), own);
    equal(await files.hold(fileOf("secret", { digest }), info.value, signal), null);

    // After a failed proof, not even the right content gets another attempt.
    cluster.files.put(fileOf("later").url, large);
    const before = cluster.files.counts.bytes;
    deepEqual(await get(files, fileOf("later", { digest })), large);
    equal(cluster.files.counts.bytes - before, large.length);
  }));

test("a cached file that differs in one byte does not stand in for another", () =>
  play(async (cluster, clock) => {
    const similar = Buffer.from(large);
    similar.writeUInt8(large.readUInt8(0) ^ 1);
    cluster.files.put(fileOf("old").url, similar);
    cluster.files.put(fileOf("new").url, large);
    cluster.supernode();
    const { files } = cluster.agent("a").agent;
    await get(files, fileOf("old", { digest }));
    await clock.sleep(100);
    deepEqual(await get(files, fileOf("new", { digest })), large);
  }));

test("after a restart, each of many files of one size is found by its digest", () =>
  play(async (cluster, clock) => {
    // There are more of them than a candidate may have failures.
    const shards = Array.from({ length: 70 }, () => randomBytes(inlineFileBytesMax + 1));
    const getAll = async (files: SwarmFiles, revision: string): Promise<void> => {
      for (const [index, shard] of shards.entries()) {
        const file = fileOf(`${revision}/${index}`, { digest: computeDigest(shard) });
        cluster.files.put(file.url, shard);
        deepEqual(await get(files, file), shard);
      }
    };
    cluster.supernode();
    const first = cluster.agent("a");
    await getAll(first.agent.files, "old");
    await clock.sleep(100);
    await first.stop();
    const before = cluster.files.counts.bytes;
    await getAll(cluster.agent("a", first.pieces).agent.files, "new");
    ok(cluster.files.counts.bytes - before <= shards.length * 12 * 1024);
  }));
