// Pins the stored bytes of keys and records. A change here needs a new record or format version,
// and a way to read what the old version wrote.

import assert from "node:assert/strict";
import test from "node:test";
import type { Digest } from "@sampan/oci/model";
import { originalTokenKey } from "../../access/keys/rings.store.ts";
import { robotNames, robotRecords } from "../../access/robots/tables.store.ts";
import { userRecords } from "../../access/users/tables.store.ts";
import { blobRecords } from "../../content/blobs/blob-records.ts";
import { locationOwners } from "../../content/blobs/locations.ts";
import {
  awaitedBlobs,
  formerAccessories,
  formerSubjects,
  pendingDeletions,
  repushes,
} from "../../content/gc/tables.ts";
import { workQueue } from "../../content/gc/work-queue.ts";
import { immutableRules } from "../../content/immutability/immutable-tags.store.ts";
import {
  labelManifests,
  labelNames,
  labelRecords,
  manifestLabels,
} from "../../content/labels/tables.store.ts";
import { manifestContents, manifestOutlines } from "../../content/manifests/content-records.ts";
import { projectPushTimeRows, pushTimeRows } from "../../content/manifests/list-rows.ts";
import {
  manifestLinks,
  referrerRecords,
  tagRecords,
} from "../../content/manifests/manifest-records.ts";
import { pullCounts, pullTimes } from "../../content/pulls/tables.store.ts";
import {
  newQuota,
  quotaRecords,
  usageCounts,
  usageRecords,
} from "../../content/quotas/tables.store.ts";
import { blobLinks, referenceRows } from "../../content/references.ts";
import {
  repositoryDescriptions,
  repositoryRecords,
} from "../../content/repositories/repositories.ts";
import { manifestTags } from "../../content/tags/tag-times.ts";
import { uploadRecords } from "../../content/uploads/uploads.ts";
import {
  remoteRegistries,
  remoteRegistryNames,
} from "../../remote/registries/remote-registries.store.ts";
import type { ProjectName } from "../core/project-name.ts";
import { projectStarts } from "../events/event-index.ts";
import { sequencerLease } from "../events/sequencer-lease.ts";
import { eventTermRows, loggedEvents, logHead, outboxRows } from "../events/tables.ts";
import {
  jobExecutions,
  jobLeases,
  jobLogs,
  jobSchedules,
  jobTasks,
  pausedQueues,
  scheduleMoments,
  vendorExecutions,
  waitingTasks,
} from "../jobs/records.store.ts";
import { projectIds, projectRecords, publicProjects } from "../settings/projects/tables.store.ts";
import { formatRecord } from "./format.ts";
import { location, repository, tag } from "./testing/meta-world.ts";

const hash256 = "0123456789abcdef".repeat(4);
const hash512 = "fedcba9876543210".repeat(8);
const short = `sha256:${hash256}` as Digest;
const long = `sha512:${hash512}` as Digest;
const repo = repository("library/app");
const ociManifest = "application/vnd.oci.image.manifest.v1+json";
const time = 0x0102030405060708n;
const live = { type: "live" } as const;
const condemned = { type: "condemned", atTs: time } as const;

const text = (letters: string) => Buffer.from(letters, "latin1").toString("hex");
const name = `${text("library/app")}00`;
const place = location("ab/cd");

function check(what: string, bytes: Uint8Array, expected: string): void {
  test(`${what} has the bytes of version 1`, () => {
    assert.equal(Buffer.from(bytes).toString("hex"), expected);
  });
}

check("a format key", formatRecord.key(null), text("Sv"));
check("a setting key", originalTokenKey.key(null), `${text("Sstoken-key")}00`);
check("a project key", projectRecords.key("team" as ProjectName), `${text("SPteam")}00`);
check("a project number key", projectIds.key(258), `${text("Sp")}00000102`);
check("a quota key", quotaRecords.key("team" as ProjectName), `${text("Sqteam")}00`);
check("a key of a count", usageCounts.key("team" as ProjectName), `${text("SQteam")}00`);
check("a user key", userRecords.key("ann"), `${text("SUann")}00`);
check("a repository key", repositoryRecords.key(repo), `${text("Sr")}${name}`);
check("a key of a description", repositoryDescriptions.key(repo), `${text("SB")}${name}`);
check("a key of a repository's pulls", pullCounts.key(repo), `${text("SW")}${name}`);
check(
  "a key of a manifest's pull",
  pullTimes.key({ repository: repo, digest: short }),
  `${text("SF")}${name}01${hash256}`,
);
check(
  "a tag key",
  tagRecords.key({ repository: repo, tag: tag("v1") }),
  `${text("St")}${name}${text("v1")}00`,
);
check(
  "a manifest key",
  manifestLinks.key({ repository: repo, digest: short }),
  `${text("Sm")}${name}01${hash256}`,
);
check(
  "a key of a manifest's tag",
  manifestTags.key({ repository: repo, digest: short, tag: tag("v1") }),
  `${text("ST")}${name}01${hash256}${text("v1")}00`,
);
check(
  "a referrer key",
  referrerRecords.key({ repository: repo, subject: short, digest: long }),
  `${text("SR")}${name}01${hash256}02${hash512}`,
);
check(
  "a blob link key",
  blobLinks.key({ repository: repo, digest: short }),
  `${text("Sl")}${name}01${hash256}`,
);
check("an upload key", uploadRecords.key("u"), `${text("Suu")}00`);
check("a content key", manifestContents.key(short), `${text("Sc")}01${hash256}`);
check("an outline key", manifestOutlines.key(short), `${text("Sg")}01${hash256}`);
check("a blob key", blobRecords.key(long), `${text("Sb")}02${hash512}`);
check("a location key", locationOwners.key(place), `${text("Swab/cd")}00`);
check(
  "a reference key",
  referenceRows.key({ digest: short, kind: "blob", repository: repo, manifest: long }),
  `${text("Sf")}01${hash256}02${name}02${hash512}`,
);
check(
  "an outbox key",
  outboxRows.key({ startTs: time, n: 3 }),
  `${text("So")}010203040506070800000003`,
);
check("an event key", loggedEvents.key(258), `${text("Se")}0000000000000102`);
check(
  "a key of a push's time",
  pushTimeRows.key({ repository: repo, pushedMs: 258, digest: short }),
  `${text("Sy")}${name}fffffffffffffefd01${hash256}`,
);
check(
  "a key of a push's time in the project",
  projectPushTimeRows.key({
    project: "library" as ProjectName,
    pushedMs: 258,
    repository: repo,
    digest: short,
  }),
  `${text("SYlibrary")}00fffffffffffffefd${name}01${hash256}`,
);
check(
  "a key of an event's term",
  eventTermRows.key({ kind: "project", word: "team", seq: 258 }),
  `${text("Sz")}01${text("team")}00fffffffffffffefd`,
);
check(
  "a key of a project's start",
  projectStarts.key("team" as ProjectName),
  `${text("SZteam")}00`,
);
check(
  "a key of a public project",
  publicProjects.key("team" as ProjectName),
  `${text("SCteam")}00`,
);
check("a robot key", robotRecords.key(258), `${text("Sk")}00000102`);
check(
  "a key of a robot's name",
  robotNames.key({ projectId: 258, name: "ci" }),
  `${text("SK")}00000102${text("ci")}00`,
);
check("a key of another registry", remoteRegistries.key(258), `${text("SX")}0100000102`);
check("a key of its name", remoteRegistryNames.key("far"), `${text("SX")}02${text("far")}00`);
check("a label key", labelRecords.key(258), `${text("Sa")}00000102`);
check(
  "a key of a label's name",
  labelNames.key({ projectId: 258, name: "good" }),
  `${text("SA")}00000102${text("good")}00`,
);
check(
  "a key of a manifest's label",
  manifestLabels.key({ repository: repo, digest: short, labelId: 258 }),
  `${text("SG")}${name}01${hash256}00000102`,
);
check(
  "a key of a label's manifest",
  labelManifests.key({ labelId: 258, repository: repo, digest: short }),
  `${text("SD")}00000102${name}01${hash256}`,
);
check(
  "a key of the rules of immutable tags",
  immutableRules.key("team" as ProjectName),
  `${text("SIteam")}00`,
);
check("a head key", logHead.key(null), text("Sh"));
check("a lease key", sequencerLease.key(null), text("SL"));

check(
  "a quota",
  quotaRecords.encode({ ...newQuota(5, 7), usedBytes: 3, changeBytes: -1 }),
  text(
    '{"v":1,"hardBytes":5,"usedBytes":3,"warned":false,"refused":false,"changeBytes":-1,' +
      '"isEstimate":false,"updatedMs":7}',
  ),
);
check("a usage", usageRecords.encode(300), "01ac02");
check(
  "a tag",
  tagRecords.encode({
    digest: short,
    mediaType: ociManifest,
    bytes: 429,
    pushedMs: 1_700_000_000_000,
    tagVersion: 1_700_000_000_000,
  }),
  `0101${hash256}01ad0380d095ffbc31`,
);
check(
  "a tag whose version is not its push time",
  tagRecords.encode({
    digest: short,
    mediaType: ociManifest,
    bytes: 429,
    pushedMs: 1,
    tagVersion: 300,
  }),
  `0201${hash256}01ad0301ac02`,
);
check(
  "a manifest link",
  manifestLinks.encode({
    mediaType: "x/y",
    bytes: 429,
    pushedMs: 1_700_000_000_000,
    totalBytes: 300_000,
    artifactType: "a/b",
  }),
  "010003782f79ad0380d095ffbc31e0a71203612f62",
);
check(
  "a blob",
  blobRecords.encode({ state: live, bytes: 1_000, location: place }),
  "0100e8070561622f6364",
);
check(
  "a condemned blob",
  blobRecords.encode({ state: condemned, bytes: 1_000, location: place }),
  "01010102030405060708e8070561622f6364",
);
check("a blob link", blobLinks.encode({ state: live, linkedMs: 5 }), "010005");
check(
  "a manifest's content",
  manifestContents.encode({ state: live, content: { type: "inline", bytes: Buffer.from("{}") } }),
  "0100007b7d",
);
check(
  "content elsewhere",
  manifestContents.encode({ state: live, content: { type: "location", location: place } }),
  "0100010561622f6364",
);
check(
  "an outline",
  manifestOutlines.encode({ subject: null, isAccessory: false, blobs: [short], children: [] }),
  `01000101${hash256}00`,
);
check(
  "an outline with optional blobs",
  manifestOutlines.encode({
    subject: null,
    isAccessory: false,
    blobs: [],
    children: [],
    optionalBlobs: [short],
  }),
  `010000000101${hash256}`,
);
check(
  "an awaited blob key",
  awaitedBlobs.key({ blob: short, repository: repo, manifest: long }),
  `${text("SV")}010101${hash256}${name}02${hash512}`,
);
check(
  "a repush key",
  repushes.key({ repository: repo, digest: short }),
  `${text("SV")}0102${name}01${hash256}`,
);
check(
  "a pending deletion key",
  pendingDeletions.key({ repository: repo, digest: short }),
  `${text("SV")}0103${name}01${hash256}`,
);
check(
  "a former accessory key",
  formerAccessories.key({ repository: repo, subject: short, digest: long }),
  `${text("SV")}0104${name}01${hash256}02${hash512}`,
);
check(
  "a former subject key",
  formerSubjects.key({ repository: repo, digest: short, subject: long }),
  `${text("SV")}0105${name}01${hash256}02${hash512}`,
);
check("a location", locationOwners.encode({ type: "upload", id: "u" }), "01010175");
check("a repository", repositoryRecords.encode({ state: live, createdMs: 5 }), "010005");

check(
  "a key of the collector's work",
  workQueue.key({ stage: "condemned", startTs: time }),
  `${text("Sd")}03${"0102030405060708"}`,
);
check(
  "the collector's work",
  workQueue.encode({
    atMs: 300,
    items: [
      { kind: "link", repository: repo, digest: short },
      { kind: "blob", digest: long },
      { kind: "content", digest: short },
    ],
  }),
  `01ac020301${"0b"}${text("library/app")}01${hash256}0202${hash512}0301${hash256}`,
);
check(
  "a blob link that nothing uses",
  blobLinks.encode({ state: { type: "unused", atTs: time }, linkedMs: 1 }),
  "0102010203040506070801",
);

const gc = { type: "GC", id: 258 };
const gcBytes = `${text("GC")}000000000000000102`;
check("an execution key", jobExecutions.key(3), `${text("Sj")}010000000000000003`);
check(
  "a key of a vendor's execution",
  vendorExecutions.key({ ...gc, execution: 3 }),
  `${text("Sj")}02${gcBytes}0000000000000003`,
);
check("a task key", jobTasks.key(3), `${text("Sj")}030000000000000003`);
check(
  "a key of a log's piece",
  jobLogs.key({ task: 3, piece: 1 }),
  `${text("Sj")}04000000000000000300000001`,
);
check("a schedule key", jobSchedules.key(gc), `${text("Sj")}05${gcBytes}`);
check("a task's lease key", jobLeases.key(3), `${text("SJ")}010000000000000003`);
check(
  "a key of a task that waits",
  waitingTasks.key({ kind: "GC", dueMs: 258, task: 3 }),
  `${text("SJ")}02${gcBytes}0000000000000003`,
);
check(
  "a key of a schedule's moment",
  scheduleMoments.key({ dueMs: 3, vendor: gc }),
  `${text("SJ")}030000000000000003${gcBytes}`,
);
check("a gate key", pausedQueues.key("GC"), `${text("SJGC").slice(0, 4)}04${text("GC")}00`);
