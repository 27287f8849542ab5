// Pins the stored bytes of keys and records. A change here needs a new record or format version,
// and a way to read what the old version wrote.

import assert from "node:assert/strict";
import test from "node:test";
import type { Digest } from "@sampan/oci/model";
import { encodeBlob, encodeBlobLink } from "../content/blobs/blob-records.ts";
import { encodeLocation } from "../content/blobs/locations.ts";
import * as gcKeys from "../content/gc/gc-keys.ts";
import { encodeWork } from "../content/gc/work-queue.ts";
import { encodeContent, encodeOutline } from "../content/manifests/content-records.ts";
import { encodeManifest, encodeTag } from "../content/manifests/manifest-records.ts";
import { encodeRepository } from "../content/repositories/repositories.ts";
import type { ProjectName } from "../core/project-name.ts";
import { immutableTagsKey } from "../features/immutability/immutable-keys.store.ts";
import * as labelKeys from "../features/labels/label-keys.store.ts";
import {
  projectIdKey,
  projectKey,
  publicProjectKey,
} from "../features/projects/project-keys.store.ts";
import { manifestPullKey, repositoryPullsKey } from "../features/pulls/pull-keys.store.ts";
import { quotaKey, usageCountKey } from "../features/quotas/quota-keys.store.ts";
import { encodeQuota, encodeUsage, newQuota } from "../features/quotas/quota-records.store.ts";
import * as remoteKeys from "../features/registries/remote-registry-keys.store.ts";
import * as robotKeys from "../features/robots/robot-keys.store.ts";
import { userKey } from "../features/users/user-keys.store.ts";
import * as jobKeys from "../jobs/job-keys.ts";
import * as keys from "./keys.ts";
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

check("a format key", keys.formatKey(), text("Sv"));
check("a setting key", keys.settingKey("token-key"), `${text("Sstoken-key")}00`);
check("a project key", projectKey("team" as ProjectName), `${text("SPteam")}00`);
check("a project number key", projectIdKey(258), `${text("Sp")}00000102`);
check("a quota key", quotaKey("team" as ProjectName), `${text("Sqteam")}00`);
check("a key of a count", usageCountKey("team" as ProjectName), `${text("SQteam")}00`);
check("a user key", userKey("ann"), `${text("SUann")}00`);
check("a repository key", keys.repositoryKey(repo), `${text("Sr")}${name}`);
check("a key of a description", keys.repositoryDescriptionKey(repo), `${text("SB")}${name}`);
check("a key of a repository's pulls", repositoryPullsKey(repo), `${text("SW")}${name}`);
check(
  "a key of a manifest's pull",
  manifestPullKey(repo, short),
  `${text("SF")}${name}01${hash256}`,
);
check("a tag key", keys.tagKey(repo, tag("v1")), `${text("St")}${name}${text("v1")}00`);
check("a manifest key", keys.manifestKey(repo, short), `${text("Sm")}${name}01${hash256}`);
check(
  "a key of a manifest's tag",
  keys.manifestTagKey(repo, short, tag("v1")),
  `${text("ST")}${name}01${hash256}${text("v1")}00`,
);
check(
  "a referrer key",
  keys.referrerKey(repo, short, long),
  `${text("SR")}${name}01${hash256}02${hash512}`,
);
check("a blob link key", keys.blobLinkKey(repo, short), `${text("Sl")}${name}01${hash256}`);
check("an upload key", keys.uploadKey("u"), `${text("Suu")}00`);
check("a content key", keys.contentKey(short), `${text("Sc")}01${hash256}`);
check("an outline key", keys.outlineKey(short), `${text("Sg")}01${hash256}`);
check("a blob key", keys.blobKey(long), `${text("Sb")}02${hash512}`);
check("a location key", keys.locationKey(place), `${text("Swab/cd")}00`);
check(
  "a reference key",
  keys.referenceKey(short, "blob", { repository: repo, manifest: long }),
  `${text("Sf")}01${hash256}02${name}02${hash512}`,
);
check("an outbox key", keys.outboxKey(time, 3), `${text("So")}010203040506070800000003`);
check("an event key", keys.eventKey(258), `${text("Se")}0000000000000102`);
check(
  "a key of a push's time",
  keys.pushTimeKey(repo, 258, short),
  `${text("Sy")}${name}fffffffffffffefd01${hash256}`,
);
check(
  "a key of a push's time in the project",
  keys.projectPushTimeKey(repo, 258, short),
  `${text("SYlibrary")}00fffffffffffffefd${name}01${hash256}`,
);
check(
  "a key of an event's term",
  keys.eventTermKey({ kind: "project", word: "team" }, 258),
  `${text("Sz")}01${text("team")}00fffffffffffffefd`,
);
check(
  "a key of a project's start",
  keys.projectStartKey("team" as ProjectName),
  `${text("SZteam")}00`,
);
check("a key of a public project", publicProjectKey("team" as ProjectName), `${text("SCteam")}00`);
check("a robot key", robotKeys.robotKey(258), `${text("Sk")}00000102`);
check(
  "a key of a robot's name",
  robotKeys.robotNameKey(258, "ci"),
  `${text("SK")}00000102${text("ci")}00`,
);
check("a key of another registry", remoteKeys.remoteRegistryKey(258), `${text("SX")}0100000102`);
check(
  "a key of its name",
  remoteKeys.remoteRegistryNameKey("far"),
  `${text("SX")}02${text("far")}00`,
);
check("a label key", labelKeys.labelKey(258), `${text("Sa")}00000102`);
check(
  "a key of a label's name",
  labelKeys.labelNameKey(258, "good"),
  `${text("SA")}00000102${text("good")}00`,
);
check(
  "a key of a manifest's label",
  labelKeys.manifestLabelKey({ repository: repo, digest: short }, 258),
  `${text("SG")}${name}01${hash256}00000102`,
);
check(
  "a key of a label's manifest",
  labelKeys.labelManifestKey(258, { repository: repo, digest: short }),
  `${text("SD")}00000102${name}01${hash256}`,
);
check(
  "a key of the rules of immutable tags",
  immutableTagsKey("team" as ProjectName),
  `${text("SIteam")}00`,
);
check("a head key", keys.eventHeadKey(), text("Sh"));
check("a lease key", keys.sequencerLeaseKey(), text("SL"));

check(
  "a quota",
  encodeQuota({ ...newQuota(5, 7), usedBytes: 3, changeBytes: -1 }),
  text(
    '{"v":1,"hardBytes":5,"usedBytes":3,"warned":false,"refused":false,"changeBytes":-1,' +
      '"isEstimate":false,"updatedMs":7}',
  ),
);
check("a usage", encodeUsage(300), "01ac02");
check(
  "a tag",
  encodeTag({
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
  encodeTag({ digest: short, mediaType: ociManifest, bytes: 429, pushedMs: 1, tagVersion: 300 }),
  `0201${hash256}01ad0301ac02`,
);
check(
  "a manifest link",
  encodeManifest({
    mediaType: "x/y",
    bytes: 429,
    pushedMs: 1_700_000_000_000,
    totalBytes: 300_000,
    artifactType: "a/b",
  }),
  "010003782f79ad0380d095ffbc31e0a71203612f62",
);
check("a blob", encodeBlob({ state: live, bytes: 1_000, location: place }), "0100e8070561622f6364");
check(
  "a condemned blob",
  encodeBlob({ state: condemned, bytes: 1_000, location: place }),
  "01010102030405060708e8070561622f6364",
);
check("a blob link", encodeBlobLink({ state: live, linkedMs: 5 }), "010005");
check(
  "a manifest's content",
  encodeContent({ state: live, content: { type: "inline", bytes: Buffer.from("{}") } }),
  "0100007b7d",
);
check(
  "content elsewhere",
  encodeContent({ state: live, content: { type: "location", location: place } }),
  "0100010561622f6364",
);
check(
  "an outline",
  encodeOutline({ subject: null, isAccessory: false, blobs: [short], children: [] }),
  `01000101${hash256}00`,
);
check(
  "an outline with optional blobs",
  encodeOutline({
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
  gcKeys.awaitedBlobKey(short, repo, long),
  `${text("SV")}010101${hash256}${name}02${hash512}`,
);
check("a repush key", gcKeys.repushKey(repo, short), `${text("SV")}0102${name}01${hash256}`);
check(
  "a pending deletion key",
  gcKeys.pendingDeletionKey(repo, short),
  `${text("SV")}0103${name}01${hash256}`,
);
check(
  "a former accessory key",
  gcKeys.formerAccessoryKey(repo, short, long),
  `${text("SV")}0104${name}01${hash256}02${hash512}`,
);
check(
  "a former subject key",
  gcKeys.formerSubjectKey(repo, short, long),
  `${text("SV")}0105${name}01${hash256}02${hash512}`,
);
check("a location", encodeLocation({ type: "upload", id: "u" }), "01010175");
check("a repository", encodeRepository({ state: live, createdMs: 5 }), "010005");

check(
  "a key of the collector's work",
  keys.collectionKey("condemned", time),
  `${text("Sd")}03${"0102030405060708"}`,
);
check(
  "the collector's work",
  encodeWork({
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
  encodeBlobLink({ state: { type: "unused", atTs: time }, linkedMs: 1 }),
  "0102010203040506070801",
);

const gc = { type: "GC", id: 258 };
const gcBytes = `${text("GC")}000000000000000102`;
check("an execution key", jobKeys.executionKey(3), `${text("Sj")}010000000000000003`);
check(
  "a key of a vendor's execution",
  jobKeys.vendorExecutionKey(gc, 3),
  `${text("Sj")}02${gcBytes}0000000000000003`,
);
check("a task key", jobKeys.taskKey(3), `${text("Sj")}030000000000000003`);
check(
  "a key of a log's piece",
  jobKeys.logPieceKey(3, 1),
  `${text("Sj")}04000000000000000300000001`,
);
check("a schedule key", jobKeys.scheduleKey(gc), `${text("Sj")}05${gcBytes}`);
check("a task's lease key", jobKeys.leaseKey(3), `${text("SJ")}010000000000000003`);
check(
  "a key of a task that waits",
  jobKeys.waitingKey("GC", 258, 3),
  `${text("SJ")}02${gcBytes}0000000000000003`,
);
check(
  "a key of a schedule's moment",
  jobKeys.momentKey(3, gc),
  `${text("SJ")}030000000000000003${gcBytes}`,
);
check("a gate key", jobKeys.pausedKey("GC"), `${text("SJGC").slice(0, 4)}04${text("GC")}00`);
