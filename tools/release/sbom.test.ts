import { deepEqual } from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { mergeLayers } from "@sampan/scanner/layers";
import type { Release } from "./release.ts";
import { describe } from "./sbom.ts";

test("an SBOM's composition refers to the file that it describes", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "sampan-sbom-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "sampan.tgz");
  writeFileSync(path, "");
  const release = { root: folder, output: folder, version: "1.2.3" } as Release;
  const { compositions, metadata } = describe(release, path, mergeLayers([]), []);
  deepEqual(compositions, [{ aggregate: "unknown", assemblies: [metadata.component["bom-ref"]] }]);
});
