// Compares the packages of real package databases with the lists that syft made of them.

import { deepEqual, ok } from "node:assert/strict";
import { createReadStream, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { PackageURL } from "packageurl-js";
import { createLayerIndexer, mergeLayers } from "../layers/index.ts";
import type { Package } from "../model.ts";
import { needsSharedData, sharedPath } from "../testing/shared-data.ts";

const directory = sharedPath("package-dbs");
const { skip } = needsSharedData("package-dbs");

test("every layer in package-dbs gives the packages that syft lists", { skip }, async (t) => {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const indexer = createLayerIndexer(env);
  t.after(() => indexer.close());
  const layers = readdirSync(directory).filter((name) => name.endsWith(".tar.gz"));
  ok(layers.length > 0);
  for (const layer of layers) {
    await t.test(layer, async () => {
      const index = await indexer.index(createReadStream(join(directory, layer)), t.signal);
      const { packages, warnings } = mergeLayers([{ digest: layer, index }]);
      const expected = readFileSync(
        join(directory, layer.replace("tar.gz", "packages.tsv")),
        "utf8",
      )
        .trim()
        .split("\n")
        .map(parseLine)
        // syft also lists an apk entry that has no version, which no advisory can match.
        .filter(({ version }) => version !== "UNKNOWN")
        // It also lists the image's own private application.
        .filter(({ type, name }) => type !== "npm" || name !== "app");
      deepEqual(packages.map(describe).sort(), expected.map(describe).sort());
      deepEqual(warnings, []);
    });
  }
});

function describe({ type, name, version, architecture = "", sourceName = name }: Package): string {
  return [type, name, version, architecture, sourceName].join(" ");
}

function parseLine(line: string): Package {
  const [name = "", version = "", purl = ""] = line.split("\t");
  const { type, qualifiers } = PackageURL.fromString(purl);
  const upstream = qualifiers?.["upstream"] ?? name;
  return {
    type: type as Package["type"],
    name,
    version,
    architecture: qualifiers?.["arch"] ?? "",
    sourceName:
      type === "rpm"
        ? upstream.replace(/-[^-]+-[^-]+\.rpm$/, "")
        : upstream.replace(/(?<=.)@.*/, ""),
  };
}
