// What the security tabs of an artifact's page have in common.

import type { ApiArtifact } from "@sampan/registry/schema";
import { type ArtifactParams, artifactParams } from "../../api/params.ts";

export interface ArtifactTabProps {
  /** Includes the project's name. */
  readonly repository: string;
  readonly artifact: ApiArtifact;
}

export function paramsOf({ repository, artifact }: ArtifactTabProps): ArtifactParams {
  return artifactParams(repository, artifact.digest);
}
