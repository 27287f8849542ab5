// The whole key layout of the registry. Every key starts with `S`, which separates it from other
// data in a shared cluster (TiDB's keys start with `m` and `t`), followed by a letter for its kind.
//
//   text     UTF-8 and a zero byte           repository, project, tag, user, upload, location
//   digest   01 ‖ 32 bytes | 02 ‖ 64 bytes   sha256, sha512
//   u8 u32 u64                               most significant byte first
//   ~u64                                     2^64 - 1 minus the number: descending order
//
//   key                                        value
//   Sv                                         format version; read first at every start
//   Ss  name:text                              one setting or secret by name: token-key, project-id
//
//   SP  project:text                           project: id, public, owner
//   Sp  id:u32                                 name of the project
//   SC  project:text                           (empty) it is public
//   Sq  project:text                           quota, where there is one: limit and usage      hot
//   Sn  project:text                           usage as last counted, where there is no limit
//   SQ  project:text                           a usage recount is due; what requested it
//   SU  user:text                              user: id, admin, password hash
//   Si  id:u32                                 name of the user
//   SE  email:text                             name of the user with this address
//   SM  project:text kind:u8 id:u32            member: role; kind 1 is a user, by its id
//   SN  kind:u8 id:u32 project:text            (the same) the projects of a member
//
//   Sr  repository:text                        repository; created by its first manifest
//   SB  repository:text                        repository description
//   SW  repository:text                        pull count
//   SF  repository:text digest                 when the manifest was last pulled
//   St  repository:text tag:text               tag → digest, media type, size          hot
//   ST  repository:text digest tag:text        a tag of a manifest: push and pull time
//   Sm  repository:text digest                 manifest link: media type, size         hot
//   Sy  repository:text ~ms:u64 digest         artifacts (artifact-visibility.ts), newest first: a mark
//   SY  project:text ~ms:u64 repository digest (empty) the same of all repositories of a project
//   SR  repository:text subject:digest digest  referrer: the descriptor that is listed
//   Sl  repository:text digest                 blob link: the repository has the blob  hot
//   Su  upload:text                            upload in progress: repository, location
//
//   Sc  digest                                 manifest content, or its location       hot
//   Sg  digest                                 manifest outline: what it references
//   Sb  digest                                 blob record: location, size, state      hot
//   Sw  location:text                          owner of the bytes: upload, blob, manifest
//   Sf  digest how:u8 repository:text [manifest:digest]   (empty or time) references to a digest
//         how 1  a blob link of the repository; the value holds its time, for the GC grace period
//         how 2  a manifest of the repository, as config or layer
//         how 3  an index of the repository, as child
//         how 4  a manifest link of the repository, to its content
//
//   Sd  stage:u8 startTs:u64                   garbage collection work queued by that transaction
//         stage 1  references were removed: check now
//         stage 2  a link was created: check after the grace period
//         stage 3  condemned: check again when no push that saw it live can remain
//
//   So  startTs:u64 n:u32                      outbox row: an event, not yet sequenced
//   Se  seq:u64                                event, numbered from 1, hash-chained
//   SO  seq:u64                                purged events up to this one (events/gaps.ts)
//   Sh                                         head of the log: last seq and hash
//   Sz  term:u8 word:text ~seq:u64             (empty) events that match the term, newest first
//         term 1  the project   2  the actor   3  the operation   4  the resource type
//   SZ  project:text                           first seq after the last deletion of this name
//   SL                                         lease of the sequencer
//
//   Sj  part:u8 …                              jobs and their history (job-keys.ts)
//   SJ  part:u8 …                              job queues (job-keys.ts)
//
//   Sk  id:u32                                 robot: name, hash of its secret, permissions
//   SK  project:u32 name:text                  id of the robot; project 0 is the whole system
//
//   Sa  id:u32                                 label: name, colour, project
//   SA  project:u32 name:text                  id of the label; project 0 is the whole system
//   SG  repository:text digest label:u32       (empty) the labels of a manifest
//   SD  label:u32 repository:text digest       (empty) the manifests of a label
//   SI  project:text                           rules of immutable tags
//
//   SX  1 id:u32                               remote registry: address, credentials, health
//       2 name:text                            id of that registry
//
//   Sx  user:u32 id:u32                        access token: name, hash of its secret, expiry
//   SS  hash:text                              session of a browser: user, when it was last used
//
//   SV  feature:u8 kind:u8 …                   every newer key; see `featurePrefix`
//
// References are records, never counters: two pushes of one layer then write different keys.
// Records shared by all repositories (Sc, Sg, Sb) are written only when they are new or a push
// finds them condemned, so pushes that share base layers do not conflict. Only the sequencer
// writes Sh.

import { assert } from "@sampan/env";
import type { Key, Range, Timestamp } from "@sampan/kv/txn";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { BlobLocation } from "../blobs/blobs.ts";
import type { ProjectName } from "../core/project-name.ts";
import {
  digestSegment,
  fallingSegment,
  KeyReader,
  textSegment,
  u8Segment,
  u32Segment,
  u64Segment,
} from "./key-segments.ts";

export const keyPrefixes = {
  format: "Sv",
  setting: "Ss",
  project: "SP",
  projectId: "Sp",
  publicProject: "SC",
  quota: "Sq",
  usage: "Sn",
  usageCount: "SQ",
  user: "SU",
  userId: "Si",
  userEmail: "SE",
  member: "SM",
  memberProject: "SN",
  repository: "Sr",
  repositoryDescription: "SB",
  repositoryPulls: "SW",
  manifestPull: "SF",
  tag: "St",
  manifestTag: "ST",
  manifest: "Sm",
  pushTime: "Sy",
  projectPushTime: "SY",
  referrer: "SR",
  blobLink: "Sl",
  upload: "Su",
  content: "Sc",
  outline: "Sg",
  blob: "Sb",
  location: "Sw",
  reference: "Sf",
  collection: "Sd",
  outbox: "So",
  event: "Se",
  eventGap: "SO",
  eventHead: "Sh",
  eventTerm: "Sz",
  projectStart: "SZ",
  sequencerLease: "SL",
  job: "Sj",
  jobQueue: "SJ",
  robot: "Sk",
  robotName: "SK",
  label: "Sa",
  labelName: "SA",
  manifestLabel: "SG",
  labelManifest: "SD",
  immutableTags: "SI",
  remoteRegistry: "SX",
  accessToken: "Sx",
  session: "SS",
  feature: "SV",
} as const;

/** The byte after `SV`. These numbers are stored: add new ones, never change or reuse one. */
export const featureBytes = {
  gc: 1,
  quotas: 2,
  storage: 3,
  users: 4,
  consumers: 5,
  scanning: 6,
  advisories: 7,
  scanners: 8,
  vulnerabilityPolicy: 9,
  securityHub: 10,
  sbom: 11,
  signing: 12,
  replication: 13,
  proxyCache: 14,
  tagVersions: 15,
  preheat: 16,
  backup: 17,
  externalUsers: 18,
  groups: 19,
  oidc: 20,
  workloadIdentity: 21,
  retention: 22,
  webhooks: 23,
  pulls: 24,
  importLedger: 25,
  importedContent: 26,
  importedIds: 40,
  trash: 27,
  tagHistory: 28,
  roles: 30,
  routing: 29,
  pieceHashes: 50,
  repositories: 60,
  health: 61,
  epoch: 62,
  journal: 63,
  clocks: 70,
  keys: 80,
  lists: 41,
  lazyPull: 45,
} as const;

export type FeatureName = keyof typeof featureBytes;

/**
 * Returns the prefix of one kind of key of a feature. All two-letter prefixes are taken, so new keys
 * start with this. Each feature numbers its own kinds and documents them beside its key builders.
 */
export function featurePrefix(feature: FeatureName, kind: number): string {
  return keyPrefixes.feature + u8Segment(featureBytes[feature]) + u8Segment(kind);
}

export const prefixBytes = 2;

export const referenceKinds = { link: 1, blob: 2, child: 3, content: 4 } as const;

/** The kinds of search term in the event index. */
export const eventTerms = {
  project: 1,
  user: 2,
  operation: 3,
  "resource-type": 4,
  listed: 5,
} as const;

export interface EventTerm {
  readonly kind: keyof typeof eventTerms;
  readonly word: string;
}

export const collectionStages = { freed: 1, linked: 2, condemned: 3 } as const;
export type CollectionStage = keyof typeof collectionStages;

/** Converts concatenated segments to a key. */
export function bytes(text: string): Key {
  return Buffer.from(text, "latin1");
}

export const formatKey = (): Key => bytes(keyPrefixes.format);
export const eventHeadKey = (): Key => bytes(keyPrefixes.eventHead);
export const sequencerLeaseKey = (): Key => bytes(keyPrefixes.sequencerLease);

export function settingKey(name: string): Key {
  return bytes(keyPrefixes.setting + textSegment(name));
}

export function repositoryKey(repository: RepositoryName): Key {
  return bytes(keyPrefixes.repository + textSegment(repository));
}

export function repositoryDescriptionKey(repository: RepositoryName): Key {
  return bytes(keyPrefixes.repositoryDescription + textSegment(repository));
}

export function tagKey(repository: RepositoryName, tag: Tag): Key {
  return bytes(keyPrefixes.tag + textSegment(repository) + textSegment(tag));
}

export function manifestTagKey(repository: RepositoryName, digest: Digest, tag: Tag): Key {
  const manifest = textSegment(repository) + digestSegment(digest);
  return bytes(keyPrefixes.manifestTag + manifest + textSegment(tag));
}

export function manifestKey(repository: RepositoryName, digest: Digest): Key {
  return bytes(keyPrefixes.manifest + textSegment(repository) + digestSegment(digest));
}

/** Indexes a manifest link by its push time (milliseconds since the epoch), newest first. */
export function pushTimeKey(repository: RepositoryName, pushedMs: number, digest: Digest): Key {
  const start = keyPrefixes.pushTime + textSegment(repository);
  return bytes(start + fallingSegment(pushedMs) + digestSegment(digest));
}

/** Like `pushTimeKey`, but in the index of the whole project. */
export function projectPushTimeKey(
  repository: RepositoryName,
  pushedMs: number,
  digest: Digest,
): Key {
  const project = repository.slice(0, repository.indexOf("/"));
  const start = keyPrefixes.projectPushTime + textSegment(project) + fallingSegment(pushedMs);
  return bytes(start + textSegment(repository) + digestSegment(digest));
}

export function referrerKey(repository: RepositoryName, subject: Digest, digest: Digest): Key {
  const start = keyPrefixes.referrer + textSegment(repository);
  return bytes(start + digestSegment(subject) + digestSegment(digest));
}

export function blobLinkKey(repository: RepositoryName, digest: Digest): Key {
  return bytes(keyPrefixes.blobLink + textSegment(repository) + digestSegment(digest));
}

export function uploadKey(id: string): Key {
  return bytes(keyPrefixes.upload + textSegment(id));
}

export function contentKey(digest: Digest): Key {
  return bytes(keyPrefixes.content + digestSegment(digest));
}

export function outlineKey(digest: Digest): Key {
  return bytes(keyPrefixes.outline + digestSegment(digest));
}

export function blobKey(digest: Digest): Key {
  return bytes(keyPrefixes.blob + digestSegment(digest));
}

export function locationKey(location: BlobLocation): Key {
  return bytes(keyPrefixes.location + textSegment(location));
}

/** `manifest` is given for the kinds blob and child, null for link and content. */
export function referenceKey(
  digest: Digest,
  kind: keyof typeof referenceKinds,
  by: { readonly repository: RepositoryName; readonly manifest: Digest | null },
): Key {
  const named = kind === "blob" || kind === "child";
  assert(named === (by.manifest !== null), "a reference is by a manifest or by a repository");
  const manifest = by.manifest === null ? "" : digestSegment(by.manifest);
  return bytes(referencePrefix(digest, kind) + textSegment(by.repository) + manifest);
}

function referencePrefix(digest: Digest, kind: keyof typeof referenceKinds): string {
  return keyPrefixes.reference + digestSegment(digest) + u8Segment(referenceKinds[kind]);
}

export function outboxKey(startTs: Timestamp, n: number): Key {
  return bytes(keyPrefixes.outbox + u64Segment(startTs) + u32Segment(n));
}

export function collectionKey(stage: CollectionStage, startTs: Timestamp): Key {
  return bytes(collectionPrefix(stage) + u64Segment(startTs));
}

function collectionPrefix(stage: CollectionStage): string {
  return keyPrefixes.collection + u8Segment(collectionStages[stage]);
}

/** `seq` counts from 1 and stays far below 2^53. */
export function eventKey(seq: number): Key {
  return bytes(keyPrefixes.event + u64Segment(BigInt(seq)));
}

export function eventTermKey(term: EventTerm, seq: number): Key {
  return bytes(eventTermPrefix(term) + fallingSegment(seq));
}

function eventTermPrefix({ kind, word }: EventTerm): string {
  return keyPrefixes.eventTerm + u8Segment(eventTerms[kind]) + textSegment(word);
}

export function eventGapKey(seq: number): Key {
  return bytes(keyPrefixes.eventGap + u64Segment(BigInt(seq)));
}

export function projectStartKey(project: ProjectName): Key {
  return bytes(keyPrefixes.projectStart + textSegment(project));
}

// Ranges: all keys of one kind that share their leading segments.

/** All keys that start with `prefix`. */
export function under(prefix: string): Range {
  return { start: bytes(prefix), end: bytes(successor(prefix)) };
}

/** Like `under`, but starts after the text `after`, which is client input and may be anything. */
export function underAfter(prefix: string, after: string | null): Range {
  if (after === null) return under(prefix);
  // A text in a key ends with a zero byte, so every key that continues with 01 or more sorts after
  // it.
  const text = Buffer.from(after.slice(0, afterCharsMax), "utf8").toString("latin1");
  return { start: bytes(`${prefix}${text}\x01`), end: bytes(successor(prefix)) };
}

/** Longer than any name or tag, so truncating here does not change the order. */
const afterCharsMax = 512;

/** Returns the smallest byte string that sorts after all strings that start with `prefix`. */
function successor(prefix: string): string {
  let end = prefix.length;
  while (prefix.charCodeAt(end - 1) === 0xff) end -= 1;
  return prefix.slice(0, end - 1) + String.fromCharCode(prefix.charCodeAt(end - 1) + 1);
}

/** The repositories of one project, or of all projects if `project` is null. */
export function repositoriesRange(project: ProjectName | null, after: string | null): Range {
  if (project === null) return underAfter(keyPrefixes.repository, after);
  const own = under(`${keyPrefixes.repository}${project}/`);
  if (after === null) return own;
  const rest = underAfter(keyPrefixes.repository, after);
  return {
    start: Buffer.compare(own.start, rest.start) > 0 ? own.start : rest.start,
    end: own.end,
  };
}

export function tagsRange(repository: RepositoryName, after: string | null): Range {
  return underAfter(keyPrefixes.tag + textSegment(repository), after);
}

/**
 * The length of the prefix before the tag in `tagsRange`. The tag ends one byte before the key
 * does.
 */
export function tagsPrefixBytes(repository: RepositoryName): number {
  return keyPrefixes.tag.length + textSegment(repository).length;
}

export function manifestTagsRange(repository: RepositoryName, digest: Digest): Range {
  return under(keyPrefixes.manifestTag + textSegment(repository) + digestSegment(digest));
}

/** Like `manifestTagsRange`, for all manifests of the repository. */
export function repositoryTagsRange(repository: RepositoryName): Range {
  return under(keyPrefixes.manifestTag + textSegment(repository));
}

/** The links of one repository, or of all repositories of a project. */
export function blobLinksRange(
  of: { repository: RepositoryName } | { project: ProjectName },
): Range {
  const start = "repository" in of ? textSegment(of.repository) : `${of.project}/`;
  return under(keyPrefixes.blobLink + start);
}

/** The artifacts of the repository, newest first. */
export function pushTimesRange(repository: RepositoryName): Range {
  return under(keyPrefixes.pushTime + textSegment(repository));
}

/** The artifacts of all repositories of the project, newest first. */
export function projectPushTimesRange(project: ProjectName): Range {
  return under(keyPrefixes.projectPushTime + textSegment(project));
}

/** The manifest links of all repositories, after the key `after`. */
export function allManifestsRange(after: Uint8Array | null): Range {
  const all = under(keyPrefixes.manifest);
  return after === null ? all : { start: keyAfter(after), end: all.end };
}

export function manifestsRange(repository: RepositoryName, after: Digest | null): Range {
  return underAfterDigest(keyPrefixes.manifest + textSegment(repository), after);
}

/** The manifest links of all repositories of a project, after the key `after`. */
export function projectManifestsRange(project: ProjectName, after: Uint8Array | null): Range {
  const all = under(`${keyPrefixes.manifest}${project}/`);
  return after === null ? all : { start: keyAfter(after), end: all.end };
}

export function referrersRange(
  repository: RepositoryName,
  subject: Digest,
  after: Digest | null,
): Range {
  const start = keyPrefixes.referrer + textSegment(repository) + digestSegment(subject);
  return underAfterDigest(start, after);
}

/** The referrers of all subjects in the repository. */
export function repositoryReferrersRange(repository: RepositoryName): Range {
  return under(keyPrefixes.referrer + textSegment(repository));
}

function underAfterDigest(prefix: string, after: Digest | null): Range {
  if (after === null) return under(prefix);
  return { start: bytes(successor(prefix + digestSegment(after))), end: bytes(successor(prefix)) };
}

export function uploadsRange(after: string | null): Range {
  return underAfter(keyPrefixes.upload, after);
}

/** The references of one kind to the digest, from one repository or from all. */
export function referencesRange(
  digest: Digest,
  kind: keyof typeof referenceKinds,
  repository: RepositoryName | null,
): Range {
  const start = referencePrefix(digest, kind);
  return under(repository === null ? start : start + textSegment(repository));
}

/** The references of one kind to the digest, from the repositories of one project. */
export function projectReferencesRange(
  digest: Digest,
  kind: keyof typeof referenceKinds,
  project: ProjectName,
): Range {
  return under(`${referencePrefix(digest, kind)}${project}/`);
}

/** All blob records. They sort before `contentsRange`. */
export function storedBlobsRange(): Range {
  return under(keyPrefixes.blob);
}

/** All manifest content records. */
export function contentsRange(): Range {
  return under(keyPrefixes.content);
}

/** The garbage collection work of one stage after the key `after`, in start timestamp order. */
export function collectionRange(stage: CollectionStage, after: Uint8Array | null): Range {
  const all = under(collectionPrefix(stage));
  return after === null ? all : { start: keyAfter(after), end: all.end };
}

/** Rows whose transactions started at `from` or later. */
export function outboxRange(from: Timestamp): Range {
  const end = bytes(successor(keyPrefixes.outbox));
  return { start: bytes(keyPrefixes.outbox + u64Segment(from)), end };
}

export function eventsRange(afterSeq: number): Range {
  return { start: eventKey(afterSeq + 1), end: bytes(successor(keyPrefixes.event)) };
}

/** Newest first, from event number `last` down to `first`. */
export function eventTermRange(
  term: EventTerm,
  { first, last }: { readonly first: number; readonly last: number },
): Range {
  return { start: eventTermKey(term, last), end: keyAfter(eventTermKey(term, first)) };
}

/** The gaps that end at or after sequence number `seq`. */
export function eventGapsRange(seq: number): Range {
  return { start: eventGapKey(seq), end: bytes(successor(keyPrefixes.eventGap)) };
}

/** Returns the smallest key after `key`, from which a scan continues. */
export function keyAfter(key: Uint8Array): Key {
  return Buffer.concat([key, Uint8Array.of(0)]);
}

/** Reads the segments that follow the two-letter prefix. */
export function readKey(key: Uint8Array): KeyReader {
  return new KeyReader(key, prefixBytes);
}

/** Reads the segments that follow a `featurePrefix`. */
export function readFeatureKey(key: Uint8Array): KeyReader {
  return new KeyReader(key, prefixBytes + 2);
}
