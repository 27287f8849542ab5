// Checks of what the image contains, which read its layers without running it.

import { deepEqual, equal, ok } from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { run, tryRun } from "../../harness/command.ts";
import type { Check } from "../client.ts";

const compressedBytesMax = 100e6;
const unwantedPaths = [
  /^usr\/(local\/)?bin\/(cc|c\+\+|gcc|g\+\+|ld|make)$/,
  /^opt\/sampan\/.*\/node_modules\/(typescript|vite|tsx|@biomejs)\//,
  /^opt\/sampan\/lib\/sampan\/dist\/.*(\.test\.js$|\/testing\/.|\/testdata\/.)/,
  /^(opt\/sampan\/lib\/sampan|root)\/\.npm/,
  /^usr\/local\/(etc|share\/ca-certificates)\/./,
  /^etc\/apt\/apt\.conf\.d\/.*proxy/i,
  /^var\/lib\/apt\/lists\/.*_/,
];

export async function contentChecks(layout: string): Promise<Check[]> {
  const blob = ({ digest }: { digest: string }) => join(layout, "blobs", ...digest.split(":"));
  const readJson = async (path: string) => JSON.parse(await readFile(path, "utf8"));
  const index = await readJson(join(layout, "index.json"));
  const manifest = await readJson(blob(index.manifests[0]));
  const layers: { digest: string; size: number }[] = manifest.layers;
  return [
    {
      name: "is smaller than 100 MB compressed",
      run: async () => {
        const bytes = layers.reduce((sum, layer) => sum + layer.size, 0);
        console.log(`     ${(bytes / 1e6).toFixed(1)} MB in ${layers.length} layers`);
        ok(bytes < compressedBytesMax, `the layers have ${bytes} bytes`);
      },
    },
    {
      name: "has no compiler, tests or npm settings in any layer",
      run: async () => {
        const lists = await Promise.all(layers.map((layer) => run("tar", ["-tf", blob(layer)])));
        const paths = lists.flatMap((list) => list.split("\n"));
        ok(paths.includes("opt/sampan/bin/sampan"), "the program is not listed");
        const unwanted = paths.filter((path) => unwantedPaths.some((each) => each.test(path)));
        deepEqual(unwanted, []);
      },
    },
    {
      name: "has no host name or name server of the machine that built it",
      run: async () => {
        for (const layer of layers) {
          const names = ["etc/hostname", "etc/hosts", "etc/resolv.conf"];
          equal((await tryRun("tar", ["-xOf", blob(layer), ...names])).stdout, "");
        }
      },
    },
    {
      name: "has no proxy or mirror in its environment and history",
      run: async () => {
        const config = await readJson(blob(manifest.config));
        const names = config.config.Env.map((variable: string) => variable.split("=")[0]);
        deepEqual(names, ["PATH", "SAMPAN_DATA"]);
        equal(/https?:\/\/|_proxy/i.exec(JSON.stringify(config.history)), null);
      },
    },
  ];
}
