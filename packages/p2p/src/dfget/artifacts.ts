// Public API of `dfget oci://`, which other downloads do not load.

export { createRegistryFiles } from "../files/registry-files.ts";
export { type ArtifactFile, filesOfLayers } from "./artifact-files.ts";
export { type ArtifactRequest, artifactFile, findArtifact } from "./list-artifact.ts";
export { type Claims, unpack } from "./unpack.ts";
