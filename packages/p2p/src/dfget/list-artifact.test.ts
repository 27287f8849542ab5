import { equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { ok } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { artifactInfo } from "../files/artifact-url.ts";
import { findArtifact } from "./list-artifact.ts";

test("a manifest must have the digest that names it, whatever its route claims", async (t) => {
  const other = computeDigest(Buffer.from("{}"));
  const config = { mediaType: "application/vnd.oci.empty.v1+json", digest: other, size: 2 };
  const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, config, layers: [] }));
  const find = (reference: typeof other) => {
    const info = artifactInfo(reference, bytes.length, mediaTypes.ociManifest);
    const source = { describe: async () => ok({ info, content: { bytes, from: "supernode" } }) };
    const route = { source: source as never, connections: 1 };
    const deps = { clock: createSimulatedWorld(1).env.clock, fallback: null, notice() {}, route };
    const artifact = { registry: "registry.example", repository: "a/b", reference, credential: "" };
    return findArtifact(deps, artifact as never, t.signal);
  };
  equal((await find(computeDigest(bytes))).digest, computeDigest(bytes));
  await rejects(find(other), { code: "digest" });
});
