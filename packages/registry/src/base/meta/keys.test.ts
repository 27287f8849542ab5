// Keys sort field by field, are prefix-free within their kind, and decode to their fields.

import assert from "node:assert/strict";
import test from "node:test";
import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import { seededRandom } from "@sampan/oci/testing";
import { userRecords } from "../../access/users/tables.store.ts";
import { locationOwners } from "../../content/blobs/locations.ts";
import { pushTimeRows } from "../../content/manifests/list-rows.ts";
import {
  manifestLinks,
  referrerRecords,
  tagRecords,
  tagsRange,
} from "../../content/manifests/manifest-records.ts";
import { referenceRows } from "../../content/references.ts";
import { repositoriesRange, repositoryRecords } from "../../content/repositories/repositories.ts";
import { manifestTags } from "../../content/tags/tag-times.ts";
import type { BlobLocation } from "../blobs/blobs.ts";
import type { ProjectName } from "../core/project-name.ts";
import { loggedEvents, outboxRows } from "../events/tables.ts";
import { textSegment } from "./key-segments.ts";
import { bytes, featureBytes, featurePrefix } from "./keys.ts";

const random = seededRandom(7);
const pick = <T>(items: readonly T[]): T => items[random.int(items.length)] as T;

// Short names from a small alphabet, so that many are prefixes of others.
function anyName(): string {
  const characters = ["a", "b", "-", "0", "z"];
  return Array.from({ length: 1 + random.int(4) }, () => pick(characters)).join("");
}
const anyRepository = () =>
  Array.from({ length: 1 + random.int(3) }, anyName).join("/") as RepositoryName;
const anyTag = () => anyName() as Tag;

function anyDigest(): Digest {
  const algorithm = pick(["sha256", "sha512"]);
  const filled = pick(["00", "ff", Buffer.from(random.bytes(1)).toString("hex")]);
  return `${algorithm}:${filled.repeat(algorithm === "sha256" ? 32 : 64)}` as Digest;
}

/**
 * Compares field by field: texts by their bytes, digests by algorithm and hash, numbers by size.
 */
function compareFields(a: readonly unknown[], b: readonly unknown[]): number {
  for (const [index, left] of a.entries()) {
    const right = b[index];
    if (left === right) continue;
    if (typeof left === "bigint") return left < (right as bigint) ? -1 : 1;
    return Math.sign(Buffer.compare(Buffer.from(String(left)), Buffer.from(String(right))));
  }
  return 0;
}

function checkOrder(
  name: string,
  make: () => { readonly fields: readonly unknown[]; readonly key: Uint8Array },
): void {
  test(`${name} keys sort as their fields do, and none begins another`, () => {
    const made = Array.from({ length: 300 }, make);
    for (const a of made) {
      for (const b of made) {
        const order = compareFields(a.fields, b.fields);
        assert.equal(Math.sign(Buffer.compare(a.key, b.key)), order);
        const begins = Buffer.compare(b.key.subarray(0, a.key.length), a.key) === 0;
        assert.equal(begins, order === 0);
      }
    }
  });
}

checkOrder("repository", () => {
  const name = anyRepository();
  return { fields: [name], key: repositoryRecords.key(name) };
});
checkOrder("tag", () => {
  const fields = [anyRepository(), anyTag()] as const;
  return { fields, key: tagRecords.key({ repository: fields[0], tag: fields[1] }) };
});
checkOrder("manifest", () => {
  const fields = [anyRepository(), anyDigest()] as const;
  return { fields, key: manifestLinks.key({ repository: fields[0], digest: fields[1] }) };
});
checkOrder("tag of a manifest", () => {
  const fields = [anyRepository(), anyDigest(), anyTag()] as const;
  return {
    fields,
    key: manifestTags.key({ repository: fields[0], digest: fields[1], tag: fields[2] }),
  };
});
checkOrder("referrer", () => {
  const fields = [anyRepository(), anyDigest(), anyDigest()] as const;
  return {
    fields,
    key: referrerRecords.key({ repository: fields[0], subject: fields[1], digest: fields[2] }),
  };
});
checkOrder("reference", () => {
  const kinds = ["link", "blob", "child", "content"] as const;
  const kind = pick(kinds);
  const manifest = kind === "blob" || kind === "child" ? anyDigest() : null;
  const digest = anyDigest();
  const repository = anyRepository();
  const fields = [digest, BigInt(kinds.indexOf(kind)), repository, manifest];
  return {
    fields,
    key: referenceRows.key({ digest, kind, repository, ...(manifest && { manifest }) }),
  };
});
checkOrder("push time", () => {
  const fields = [
    anyRepository(),
    BigInt(random.int(9)) << BigInt(random.int(40)),
    anyDigest(),
  ] as const;
  const [repository, pushedMs, digest] = fields;
  return {
    fields: [repository, -pushedMs, digest],
    key: pushTimeRows.key({ repository, pushedMs: Number(pushedMs), digest }),
  };
});
checkOrder("outbox", () => {
  const fields = [
    BigInt(random.int(4)) << BigInt(random.int(60)),
    BigInt(random.int(300)),
  ] as const;
  return { fields, key: outboxRows.key({ startTs: fields[0], n: Number(fields[1]) }) };
});

test("texts beyond ASCII sort by code point", () => {
  const texts = ["a", "é", "😀", "z", "\uffff", "ab", ""];
  const sorted = [...texts].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  const byKey = [...texts].sort((a, b) => Buffer.compare(userRecords.key(a), userRecords.key(b)));
  assert.deepEqual(byKey, sorted);
});

test("a text with a zero byte has no key", () => {
  assert.throws(() => textSegment("a\0b"), /zero byte/);
});

test("keys read back", () => {
  for (let count = 0; count < 300; count += 1) {
    const repository = anyRepository();
    const subject = anyDigest();
    const digest = anyDigest();
    const tag = anyTag();
    const referrer = { repository, subject, digest };
    assert.deepEqual(referrerRecords.idOf(referrerRecords.key(referrer)), referrer);
    const tagged = { repository, digest, tag };
    assert.deepEqual(manifestTags.idOf(manifestTags.key(tagged)), tagged);
    for (const id of [
      { digest, kind: "link", repository },
      { digest, kind: "blob", repository, manifest: subject },
    ] as const) {
      assert.deepEqual(referenceRows.idOf(referenceRows.key(id)), id);
    }
  }
  assert.equal(loggedEvents.idOf(loggedEvents.key(2 ** 40)), 2 ** 40);
});

test("each feature has its own range of keys", () => {
  const numbers = Object.values(featureBytes);
  assert.equal(new Set(numbers).size, numbers.length);
  const key = bytes(`${featurePrefix("quotas", 7)}library\0`);
  assert.equal(Buffer.from(key).subarray(0, 4).toString("hex"), "53560207");
});

const within = (key: Uint8Array, range: { start: Uint8Array; end: Uint8Array | null }) =>
  Buffer.compare(key, range.start) >= 0 &&
  (range.end === null || Buffer.compare(key, range.end) < 0);

test("a range behind a text holds what sorts behind it, whatever the text", () => {
  const repository = "library/x" as RepositoryName;
  for (let count = 0; count < 2_000; count += 1) {
    const tag = anyTag();
    const after = pick([anyName(), `${tag}`, `${tag}0`, "", "\0", "é", "~".repeat(2_000)]);
    const behind = Buffer.compare(Buffer.from(tag), Buffer.from(after)) > 0;
    // A zero byte in client input looks like a tag's terminator, so the input counts as that tag.
    const expected = after.includes("\0") ? true : behind;
    assert.equal(
      within(tagRecords.key({ repository, tag }), tagsRange(repository, after)),
      expected,
    );
  }
});

test("the repositories of a project are those that start with its name and a slash", () => {
  const project = "ab" as ProjectName;
  const check = (name: string, after: string | null, expected: boolean) => {
    const key = repositoryRecords.key(name as RepositoryName);
    assert.equal(within(key, repositoriesRange(project, after)), expected, name);
  };
  check("ab/c", null, true);
  check("ab/c/d", null, true);
  check("abc/d", null, false);
  check("a/b", null, false);
  check("ab/c", "ab/c", false);
  check("ab/d", "ab/c", true);
  check("ab/c", "zz", false);
  check("ab/c", "a", true);
});

test("a range ends where the last byte cannot grow", () => {
  const full = `sha256:${"ff".repeat(32)}` as Digest;
  const repository = "library/x" as RepositoryName;
  const range = manifestTags.range({ repository, digest: full });
  assert.ok(within(manifestTags.key({ repository, digest: full, tag: "t" as Tag }), range));
  assert.ok(
    !within(
      manifestTags.key({
        repository: "library/y" as RepositoryName,
        digest: full,
        tag: "t" as Tag,
      }),
      range,
    ),
  );
  const behind = referrerRecords.range(
    { repository, subject: full },
    { repository, subject: full, digest: full },
  );
  assert.ok(!within(referrerRecords.key({ repository, subject: full, digest: full }), behind));
});

test("the longest names make keys that every store takes", () => {
  const repository = "a".repeat(255) as RepositoryName;
  const digest = `sha512:${"ff".repeat(64)}` as Digest;
  const by = { repository, manifest: digest };
  assert.ok(referenceRows.key({ digest, kind: "blob", ...by }).length < 1_024);
  assert.ok(locationOwners.key("x".repeat(1_000) as BlobLocation).length < 4_096);
});
