// Renders an accessory in Harbor's form.

import type { RepositoryName } from "@sampan/oci/model";
import { numberOf } from "../../../access/index.ts";
import { type ApiAccessory, isoTime } from "../../../base/index.ts";
import { iconDigestOf } from "../icons/icons.core.ts";
import type { Accessory } from "./accessories.store.ts";

export function apiAccessory(repository: RepositoryName, accessory: Accessory): ApiAccessory {
  const { digest, subject } = accessory;
  return {
    id: numberOf(`${repository}@${digest} about ${subject}`),
    artifact_id: numberOf(`${repository}@${digest}`),
    subject_artifact_id: numberOf(`${repository}@${subject}`),
    subject_artifact_digest: subject,
    subject_artifact_repo: repository,
    size: accessory.totalBytes,
    digest,
    type: accessoryType(accessory),
    icon: iconDigestOf(accessoryType(accessory)),
    creation_time: isoTime(accessory.pushedMs),
  };
}

/** Harbor's accessory types, by the manifest's artifact type. */
const types: Readonly<Record<string, string>> = {
  "application/vnd.dev.cosign.artifact.sig.v1+json": "signature.cosign",
  "application/vnd.dev.sigstore.bundle.v0.3+json": "signature.cosign",
  "application/vnd.cncf.notary.signature": "signature.notation",
  "application/vnd.goharbor.harbor.sbom.v1": "sbom.harbor",
};

function accessoryType({ isTagged, artifactType }: Accessory): string {
  if (isTagged) return "signature.cosign";
  return types[artifactType ?? ""] ?? "subject.accessory";
}
