// Writes a damaged part of a generated SBOM again. That gives the old digest unless the scanner or the
// format has changed since. The image then gets a new SBOM in place of the damaged one.

import type { Env } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import { computeDigest } from "@sampan/oci/model";
import { withSnapshot } from "../../base/index.ts";
import {
  listReferrers,
  listReferringManifests,
  type ManifestOf,
  manifestOutlines,
  type RepairSource,
  referrerRecords,
  sbomRecords,
  statManifest,
} from "../../content/index.ts";
import { buildAccessory } from "./accessory.ts";
import { sbomActor } from "./accessory-push.ts";
import type { GenerateDeps } from "./generate.job.ts";
import { createSbomScans, type SbomRequestDeps } from "./sbom-requests.ts";

export function createRegeneration(env: Env, deps: GenerateDeps & SbomRequestDeps): RepairSource {
  const { store, scans } = deps;
  return {
    name: "derived",
    async *candidates(wanted, signal) {
      for (const user of await withSnapshot(store, (at) => listReferringManifests(at, wanted))) {
        const sbom = await withSnapshot(store, (reader) => findGenerated(reader, user));
        if (sbom === null) continue;
        const image = { repository: sbom.repository, digest: sbom.subject.digest };
        yield {
          origin: `a new SBOM of ${image.repository}@${image.digest}`,
          async open() {
            const parts = await buildAccessory(sbom, await scans.inventory(image, signal));
            const part = Object.values(parts).find((it) => computeDigest(it) === wanted.digest);
            if (part !== undefined) return [part];
            const request = { ...image, trigger: "EVENT", actor: sbomActor } as const;
            if (!sbom.hasReferrers) await createSbomScans(env, deps).start(request);
            return null;
          },
        };
      }
    },
  };
}

/** Returns null unless the manifest is a current SBOM that this registry has generated. */
async function findGenerated(reader: Reader, { repository, digest }: ManifestOf) {
  const image = (await manifestOutlines.readable.get(reader, digest))?.subject;
  if (!image) return null;
  const [record, subject, row] = await Promise.all([
    sbomRecords.get(reader, { repository, digest: image }),
    statManifest(reader, repository, { type: "digest", digest: image }),
    reader.get(referrerRecords.key({ repository, subject: image, digest })), // tidy: decoded only if needed
  ]);
  const documents = record?.type === "image" ? record.documents : null;
  const format = (["spdx", "cyclonedx"] as const).find((each) => documents?.[each] === digest);
  if (!documents || !format || !subject || !row) return null;
  const createdMs = Date.parse(
    { digest, ...referrerRecords.decode(row) }.annotations["created"] ?? "",
  );
  // A new generation deletes both documents, and with them any signature that they have.
  const page = { artifactType: null, after: null, limit: 1 };
  const attached = await Promise.all(
    [documents.spdx, documents.cyclonedx].map((each) =>
      listReferrers(reader, { repository, subject: each }, page),
    ),
  );
  const hasReferrers = attached.some(({ referrers }) => referrers.length > 0);
  return { repository, subject, format, createdMs, toolVersion: documents.version, hasReferrers };
}
