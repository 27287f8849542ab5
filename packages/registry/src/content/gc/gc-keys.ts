// Keys of deletion and garbage collection. Each starts with `featurePrefix("gc", kind)`.
//
//   kind  key                                        value
//   1     blob:digest repository manifest:digest     (empty) the manifest lists an optional blob that it
//                                                    does not hold yet (optional-blobs.ts)
//   2     repository digest                          the time of the last repeated push (repeated-pushes.ts)
//   3     repository digest                          the manifest is deleted, but its accessories and
//                                                    children may not be yet (pending-deletions.store.ts)
//   4     repository subject:digest digest           (empty) the manifest once had an accessory tag of the
//                                                    subject (accessory-tags.ts)
//   5     repository digest subject:digest           (empty) the same, by manifest
//   6     repository bucket:u8                       never stored, only locked (manifest-push.ts)
//   7     repository digest                          (empty) queued for upgrade-optional-blobs.ts
//   8     repository                                 the repository is deleted, but not yet empty
//                                                    (repository-removal.ts)
//   9     project                                    the project is being deleted, and refuses pushes
//                                                    (project-deletions.store.ts)

import type { Key, Range } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { ProjectName } from "../../core/project-name.ts";
import { digestSegment, textSegment, u8Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";

const awaitedBlob = featurePrefix("gc", 1);
const repush = featurePrefix("gc", 2);
const pendingDeletion = featurePrefix("gc", 3);
const formerAccessory = featurePrefix("gc", 4);
const formerSubject = featurePrefix("gc", 5);
const childBucket = featurePrefix("gc", 6);
const migrationQueue = featurePrefix("gc", 7);
const repositoryDeletion = featurePrefix("gc", 8);
const projectDeletion = featurePrefix("gc", 9);

export function awaitedBlobKey(blob: Digest, repository: RepositoryName, manifest: Digest): Key {
  return bytes(
    awaitedBlob + digestSegment(blob) + textSegment(repository) + digestSegment(manifest),
  );
}

export function awaitedBlobRange(blob: Digest, repository: RepositoryName): Range {
  return under(awaitedBlob + digestSegment(blob) + textSegment(repository));
}

export function allAwaitedBlobsRange(): Range {
  return under(awaitedBlob);
}

export function repushKey(repository: RepositoryName, digest: Digest): Key {
  return bytes(repush + textSegment(repository) + digestSegment(digest));
}

export function pendingDeletionKey(repository: RepositoryName, digest: Digest): Key {
  return bytes(pendingDeletion + textSegment(repository) + digestSegment(digest));
}

export function pendingDeletionsRange(): Range {
  return under(pendingDeletion);
}

export function formerAccessoryKey(
  repository: RepositoryName,
  subject: Digest,
  digest: Digest,
): Key {
  return bytes(
    formerAccessory + textSegment(repository) + digestSegment(subject) + digestSegment(digest),
  );
}

export function formerAccessoriesRange(repository: RepositoryName, subject: Digest): Range {
  return under(formerAccessory + textSegment(repository) + digestSegment(subject));
}

export function formerSubjectKey(repository: RepositoryName, digest: Digest, subject: Digest): Key {
  return bytes(
    formerSubject + textSegment(repository) + digestSegment(digest) + digestSegment(subject),
  );
}

export function formerSubjectsRange(repository: RepositoryName, digest: Digest): Range {
  return under(formerSubject + textSegment(repository) + digestSegment(digest));
}

export function migrationQueueKey(repository: RepositoryName, digest: Digest): Key {
  return bytes(migrationQueue + textSegment(repository) + digestSegment(digest));
}

export function migrationQueueRange(): Range {
  return under(migrationQueue);
}

export function repositoryDeletionKey(repository: RepositoryName): Key {
  return bytes(repositoryDeletion + textSegment(repository));
}

/** The deletions of one project, or of all projects if `project` is null. */
export function repositoryDeletionsRange(project: ProjectName | null): Range {
  return under(project === null ? repositoryDeletion : `${repositoryDeletion}${project}/`);
}

export function projectDeletionKey(project: ProjectName): Key {
  return bytes(projectDeletion + textSegment(project));
}

export function projectDeletionsRange(): Range {
  return under(projectDeletion);
}

/** The bucket is the last byte of the digest. */
export function childBucketKey(repository: RepositoryName, digest: Digest): Key {
  const bucket = Number.parseInt(digest.slice(-2), 16);
  return bytes(childBucket + textSegment(repository) + u8Segment(bucket));
}
