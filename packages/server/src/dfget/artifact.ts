// `dfget oci://`: saves the files of an artifact. Other downloads do not load this.

import { mkdir, rm, rmdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { errorMessage, IoError } from "@sampan/env";
import { digestAlgorithm } from "@sampan/oci/model";
import type { Remote } from "@sampan/oci/remote";
import type { Route } from "@sampan/p2p/dfget";
import {
  type ArtifactFile,
  type ArtifactRequest,
  artifactFile,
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
  const archives = join(options.output, archivesName);
  const treeFileOf = ({ isArchive, layer, path }: ArtifactFile): TreeFile => {
    const algorithm = digestAlgorithm(layer.digest);
    const value = layer.digest.slice(algorithm.length + 1);
    const file = artifactFile(artifact, "blobs", layer.digest);
    const listed = { file, digest: { algorithm, value }, path };
    if (!isArchive) return listed;
    const name = `the archive ${JSON.stringify(path.slice(0, 200))}`;
    const use = (archive: string) => saveEntries(run, { archive, name, directory, count });
    return { ...listed, path: join(archivesName, value), use };
  };
  // A model's server often runs as another user, and the directories of a download would be private.
  const parents = plain.map(({ path }) => dirname(join(options.output, path)));
  for (const parent of new Set([options.output, ...parents])) {
    // The download of each file reports the error.
    await mkdir(parent, { recursive: true }).catch(() => {});
  }
  try {
    await saveTree(run, files.map(treeFileOf), directory);
  } finally {
    await deps.writer.close();
    await rmdir(archives).catch(() => {});
  }
}

interface Archive {
  /** The path of the downloaded layer. */
  readonly archive: string;
  readonly name: string;
  readonly directory: DirectoryOptions;
  count(): void;
}

/** Deletes the archive, unless a signal interrupts the work. */
async function saveEntries(
  { deps, observer, options, signal }: Run,
  { archive, count, directory: { include = () => true }, name }: Archive,
): Promise<void> {
  const { output: directory, overwrite } = options;
  const job = { archive, directory, overwrite, writer: deps.writer, include, count };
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
