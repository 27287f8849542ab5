// Creates an agent's sources of files and of artifacts, each with and without back-to-source.

import type { Env } from "@sampan/env";
import type { FileSource } from "../../files/file-source.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import { type ArtifactFilesDeps, createArtifactFiles } from "./artifact-files.ts";
import { CachedCopies } from "./cached-copies.ts";
import type { FileAccess } from "./file-access.ts";
import type { FileRouteDeps } from "./file-route.ts";
import { createSwarmFiles } from "./files.ts";

export interface FileSourcesDeps extends ArtifactFilesDeps {
  readonly store: PieceStore;
  readonly fileAccess: FileAccess;
  /** Also counts an overloaded supernode. */
  readonly hasFileSupernode: () => boolean;
  readonly origin?: FileSource;
}

export function createFileSources(env: Env, deps: FileSourcesDeps): FileRouteDeps {
  const { fileAccess: access, hasFileSupernode: hasSupernode, origin = null } = deps;
  const fileDeps = { ...deps, access, hasSupernode, copies: new CachedCopies(env, deps.store) };
  return {
    files: createSwarmFiles(env, { ...fileDeps, origin }),
    filesFromSwarm: createSwarmFiles(env, { ...fileDeps, origin: null }),
    artifacts: createArtifactFiles(env, deps),
    artifactsFromSwarm: createArtifactFiles(env, { ...deps, source: null }),
  };
}
