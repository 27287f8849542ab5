// `dfget oci://`: saves the files of an artifact. Other downloads do not load this.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { errorMessage, IoError } from "@sampan/env";
import { digestAlgorithm } from "@sampan/oci/model";
import type { Remote } from "@sampan/oci/remote";
import {
  explainDiskError,
  type FileDigest,
  foldPath,
  openStaging,
  type Route,
} from "@sampan/p2p/dfget";
import {
  type ArtifactFile,
  type ArtifactRequest,
  artifactFile,
  type Claims,
  createRegistryFiles,
  filesOfLayers,
  findArtifact,
  unpack,
} from "@sampan/p2p/dfget/artifacts";
import { checkDistinct, type DirectoryOptions } from "./listing.ts";
import { type Run, saveTree, type TreeFile } from "./tree.ts";

export interface Artifact extends ArtifactRequest {
  /** Returns a client of the registry itself, with the login. */
  connect(env: Run["env"], connections: number): Promise<Remote>;
}

/** Holds the archives until they are unpacked. */
const archivesName = ".dfget-archives";

/** The client makes no request until the source is used. */
export function registryFilesOf(remote: Remote, { repository }: Artifact): Route["source"] {
  return createRegistryFiles(remote.repository(repository));
}

export async function saveArtifact(
  given: Run,
  artifact: Artifact,
  directory: DirectoryOptions,
): Promise<void> {
  const { deps, env, observer, options, signal } = given;
  const notice = (message: string) => observer.notice?.(message);
  const { digest, layers, route } = await findArtifact(
    { ...deps, clock: env.clock, notice },
    artifact,
    signal,
  );
  const { files, unnamed } = filesOfLayers(layers, directory.include);
  if (unnamed === layers.length) {
    throw new IoError(
      "empty",
      "no layer has a file name; a container image needs a container runtime",
    );
  }
  if (files.length === 0) throw new IoError("empty", "no file matches --include-files");
  if (artifact.reference !== digest) notice(`${artifact.repository} is at ${digest}`);
  if (unnamed > 0)
    notice(`skipping ${unnamed} of ${layers.length} layers, which have no file name`);

  let counted = 0;
  const count = (added = 1): void => {
    counted += added;
    if (counted <= directory.filesMax) return;
    throw new IoError("too-large", `more than ${directory.filesMax} files; raise --max-files`);
  };
  const plain = files.filter((file) => !file.isArchive);
  count(plain.length);
  checkDistinct(plain, process.platform);

  const description = route === deps.route ? given.description : "from the source";
  const run = { ...given, description, deps: { ...deps, route } };
  const claims: Claims = new Map(plain.map((file) => [foldPath(file.path), digestOf(file)]));
  const treeFileOf = (listed: ArtifactFile): TreeFile => {
    const { isArchive, layer, path } = listed;
    const file = artifactFile(artifact, "blobs", layer.digest);
    const digest = digestOf(listed);
    if (!isArchive) return { file, digest, path };
    const name = `the archive ${JSON.stringify(path.slice(0, 200))}`;
    const use = (archive: string) => saveEntries(run, { archive, name, directory, claims, count });
    return { file, digest, path: `${archivesName}/${digest.value}`, use };
  };
  const { output } = options;
  // An archive is opened again after it was verified, so no other user may write to its directory.
  const archives =
    plain.length === files.length
      ? null
      : await openStaging(output, deps.acquireLock, join(output, archivesName)).catch(
          (error: unknown) => {
            throw explainDiskError(error, output);
          },
        );
  try {
    await saveTree(run, files.map(treeFileOf), directory);
  } finally {
    await deps.writer.close();
    await archives?.close();
  }
}

function digestOf({ layer }: ArtifactFile): FileDigest {
  const algorithm = digestAlgorithm(layer.digest);
  return { algorithm, value: layer.digest.slice(algorithm.length + 1) };
}

interface Archive {
  /** The path of the downloaded layer. */
  readonly archive: string;
  readonly name: string;
  readonly directory: DirectoryOptions;
  readonly claims: Claims;
  count(): void;
}

/** Deletes the archive, unless a signal interrupts the work. */
async function saveEntries(
  { deps, observer, options, signal }: Run,
  { archive, claims, count, directory: { include = () => true }, name }: Archive,
): Promise<void> {
  const { output: directory, overwrite } = options;
  const job = { archive, directory, overwrite, writer: deps.writer, claims, include, count };
  try {
    for await (const { output, ...outcome } of unpack(job, signal)) {
      const origins = { resumedBytes: 0, isUnpacked: true };
      observer.finished(output, outcome.kind === "saved" ? { ...outcome, ...origins } : outcome);
    }
  } catch (error) {
    signal.throwIfAborted();
    observer.finished(name, { kind: "failed", reason: errorMessage(error) });
  }
  await rm(archive, { force: true });
}
