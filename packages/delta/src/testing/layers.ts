// Layers for tests and simulations: two builds of one tree of files.

import { gzipSync } from "node:zlib";
import type { Random } from "@sampan/env";

/** Returns text that compresses about as well as source code. */
export function randomText(random: Random, bytes: number): Buffer {
  const words = Array.from({ length: 2_000 }, () =>
    random.int(36 ** (1 + random.int(6))).toString(36),
  );
  let text = "";
  while (text.length < bytes) text += `${words[random.int(1 + random.int(words.length))]} `;
  return Buffer.from(text.slice(0, bytes));
}

/** Returns the content with a few short runs inserted, removed or replaced. */
export function edited(random: Random, content: Buffer, edits = 3): Buffer {
  let result = content;
  for (let count = 0; count < edits; count++) {
    const at = random.int(result.length + 1);
    const added = Buffer.from(random.bytes(random.int(40)));
    result = Buffer.concat([result.subarray(0, at), added, result.subarray(at + random.int(40))]);
  }
  return result;
}

/** Returns gzipped layers of a little over `bytes` each. Each differs slightly from the one before. */
export function layerVersions(random: Random, bytes: number, count = 2): Buffer[] {
  let content = randomText(random, Math.ceil(bytes * 2.8));
  return Array.from({ length: count }, () => {
    content = edited(random, content);
    return gzipSync(content);
  });
}

/** Returns two versions of uncompressed content. Its text, zeros and random bytes give all kinds of block. */
export function mixedVersions(random: Random, partBytesMax: number): [Buffer, Buffer] {
  const kinds = [(bytes: number) => randomText(random, bytes), Buffer.alloc, random.bytes];
  const parts = [...kinds, ...kinds].map((make) => make(random.int(partBytesMax)));
  const content = Buffer.concat([...parts, randomText(random, 2 * partBytesMax)]);
  return [content, edited(random, content)];
}
