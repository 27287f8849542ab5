import { ok } from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { resemblance } from "./resemblance.ts";
import { edited, randomText } from "./testing/layers.ts";

const { random } = createSimulatedWorld(3).env;
const text = randomText(random, 400_000);
const other = randomText(random, 400_000);
const zeros = Buffer.alloc(32 * 1024 * 1024);
const cut = (content: Buffer): Buffer => gzipSync(content).subarray(0, 100_000);

for (const [name, base, target, isRelated] of [
  ["edited gzip streams that are cut off", cut(text), cut(edited(random, text)), true],
  ["edited uncompressed blobs", text, edited(random, text), true],
  ["streams that unpack beyond the limit", cut(zeros), cut(zeros), true],
  ["different gzip streams", cut(text), cut(other), false],
  ["a gzip stream and a damaged one", cut(text), cut(text).fill(255, 10, 50), false],
] as const) {
  test(`${name} count as ${isRelated ? "related" : "unrelated"}`, () => {
    const share = resemblance(base, target);
    ok(isRelated ? share > 0.9 : share < 0.05, String(share));
  });
}
