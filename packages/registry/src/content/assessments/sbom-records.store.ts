// The SBOM record of a manifest. It exists only while the repository has the manifest: a writer
// locks the manifest link or reads the record, and the manifest's deletion removes it.

import { byManifest, json, table } from "../../base/index.ts";
import type { SbomRecord } from "./sbom-types.core.ts";

export const sbomRecords = table({
  prefix: ["sbom", 1],
  key: byManifest,
  value: json<SbomRecord>(),
  name: "the SBOM of",
  repair: "delete",
  deletedWith: "manifest",
});
