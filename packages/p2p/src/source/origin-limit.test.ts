import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { assert, ok } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import type { FileSource } from "../files/file-source.ts";
import { createMemorySource } from "./memory-source.ts";
import { createOriginLimit } from "./origin-limit.ts";

test("registries and files share one budget", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const { signal } = new AbortController();
  const registry = createMemorySource();
  const range = { start: 0, end: 2_000_000 };
  const digest = registry.putBlob("app", new Uint8Array(range.end));
  const wanted = { registry: "r.example", repository: "app", digest, credential: "" };
  const info = { bytes: range.end, version: "1", ranges: true, headers: {} };
  const files: FileSource = {
    stat: async () => ok(info),
    read: () => registry.read(wanted, range, signal),
  };
  const file = { url: "https://f.example/a", headers: [], filteredQueryParams: [] };
  const limit = createOriginLimit(clock, 1_000_000);
  const start = clock.monotonic();
  const reads = [
    limit.registries(registry).read(wanted, range, signal),
    limit.files(files).read(file, info, range, signal),
  ].map(async (reading) => {
    const read = await reading;
    assert(read.ok, "the read was refused");
    let bytes = 0;
    for await (const chunk of read.value) bytes += chunk.length;
    return bytes;
  });
  deepEqual(await world.drive(Promise.all(reads)), [range.end, range.end]);
  equal(Math.round((clock.monotonic() - start) / 1000), 4);
});

test("a short read does not wait for forty long ones", async () => {
  const world = createSimulatedWorld(1);
  const { clock } = world.env;
  const { signal } = new AbortController();
  const registry = createMemorySource();
  const digest = registry.putBlob("app", new Uint8Array(1_000_000));
  const source = createOriginLimit(clock, 1_000_000).registries(registry);
  const start = clock.monotonic();
  const read = async (end: number): Promise<number> => {
    const wanted = { registry: "r.example", repository: "app", digest, credential: "" };
    const chunks = await source.read(wanted, { start: 0, end }, signal);
    assert(chunks.ok, "the read was refused");
    for await (const _ of chunks.value);
    return Math.round((clock.monotonic() - start) / 1000);
  };
  const seconds = await world.drive(Promise.all([...Array(40).fill(1_000_000), 400_000].map(read)));
  deepEqual([seconds.at(-1), Math.max(...seconds)], [1, 40]);
});
