import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { FileRequest, FileSource } from "../files/index.ts";
import { MiB } from "./testing/parts.ts";
import { play } from "./testing/virtual-cluster.ts";

const url = "https://files.example/data/big.bin";
const { signal } = new AbortController();
const content = randomBytes(3 * MiB + 17);

function fileOf(given: Partial<FileRequest> = {}): FileRequest {
  return { url, headers: [], filteredQueryParams: [], ...given };
}

/** Returns the whole file, or the status of the refusal. */
async function download(source: FileSource, file = fileOf()): Promise<Buffer | number> {
  const info = await source.stat(file, signal);
  if (!info.ok) return info.error.status;
  const read = await source.read(file, info.value, { start: 0, end: null }, signal);
  if (!read.ok) return read.error.status;
  const chunks: Uint8Array[] = [];
  for await (const chunk of read.value) chunks.push(chunk);
  return Buffer.concat(chunks);
}

function assertContent(got: Buffer | number, expected: Buffer): void {
  assert.ok(typeof got !== "number", `refused with status ${typeof got === "number" ? got : ""}`);
  assert.ok(got.equals(expected), "the content differs");
}

test("several agents download one copy of a file, and its status shows no secret", async () => {
  await play(async (cluster) => {
    cluster.files.put(url, content);
    const { supernode } = cluster.supernode();
    const agents = ["a", "b", "c"].map((name) => cluster.agent(name));
    const file = fileOf({ url: "https://user:secret@files.example/data/big.bin?key=secret" });
    const all = await Promise.all(agents.map(({ agent }) => download(agent.filesFromSwarm, file)));
    for (const got of all) assertContent(got, content);
    assert.equal(cluster.files.counts.bytes, content.length);
    assert.deepEqual(
      supernode.status().swarms.map((swarm) => swarm.url),
      [url],
    );
    assert.doesNotMatch(JSON.stringify(supernode.status()), /secret/);
  });
});
