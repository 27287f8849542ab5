// Rebuilds the output of Go's compressors from deltas, at every level. zlib is in the codec's own tests.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { createMemoryCodec } from "@sampan/delta";
import { mixedVersions } from "@sampan/delta/testing";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { run } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { ownProgram, programFolder } from "../built-programs.ts";
import type { BuiltNeed, Client } from "../client.ts";
import { optimizedGoFlags } from "../compilers.ts";

export const goGzipProgram: BuiltNeed = {
  ...ownProgram("go-gzip", join(root, "test", "clients", "deltas", "go-gzip")),
  goFlags: optimizedGoFlags,
};

export const compressors = ["gzip", "pgzip"] as const;
export type Compressor = (typeof compressors)[number];

/** Level -1 is the default, and -2 uses no matches. Returns the path of the compressed file. */
export async function compress(file: string, compressor: Compressor, level = -1): Promise<string> {
  const program = join(programFolder(goGzipProgram), goGzipProgram.command);
  await run(program, [compressor, `${level}`, file, `${file}.${compressor}`]);
  return `${file}.${compressor}`;
}

async function rebuild(
  folder: string,
  compressor: Compressor,
  level: number,
  seed: number,
): Promise<void> {
  const versions: Buffer[] = [];
  // pgzip compresses each megabyte by itself, so the content is longer than that.
  for (const content of mixedVersions(createSimulatedRandom(seed, `${level}`), 400_000)) {
    await writeFile(join(folder, "layer"), content);
    versions.push(await readFile(await compress(join(folder, "layer"), compressor, level)));
  }
  const [base, target] = versions as [Buffer, Buffer];
  const codec = createMemoryCodec();
  const made = await codec.make({ base, target, bytesMax: Math.ceil(target.length / 5) });
  assert.ok(made.ok, `level ${level}, seed ${seed}: ${made.ok || made.error.message}`);
  const digest = `sha256:${hash("sha256", target)}`;
  const applied = await codec.apply({
    base,
    delta: made.value.content,
    digest,
    size: target.length,
  });
  assert.ok(
    applied.ok && target.equals(await buffer(applied.value.read())),
    `level ${level}, seed ${seed}`,
  );
}

export const goGzip: Client = {
  name: "go-gzip",
  needs: [goGzipProgram],
  needsRoot: false,
  onlyWay: "http",
  prepare: async ({ folder, isShortRun }) =>
    compressors.map((compressor) => ({
      name: `has the output of ${compressor} rebuilt from a delta, at every level`,
      async run() {
        for (let seed = 0; seed < (isShortRun ? 1 : 10); seed++)
          for (let level = -2; level <= 9; level++) await rebuild(folder, compressor, level, seed);
      },
    })),
};
