// The audit log records pulls without a write for each pull.

import assert from "node:assert/strict";
import test from "node:test";
import { auditTermsOf } from "../../events/audit-terms.ts";
import { decodeEvent } from "../../events/outbox.ts";
import { outboxRange } from "../../meta/keys.ts";
import { brokenInvariants } from "../../meta/testing/invariants.ts";
import type { MetaWorld } from "../../meta/testing/meta-world.ts";
import { pushImage, repository, tag, testImage, withMeta } from "../../meta/testing/meta-world.ts";
import { createPullLog, gatheredMax, toldAgainMs } from "./pull-log.ts";

const app = repository("library/app");
const image = testImage("one");
const { digest } = image;

/** Returns the logged pulls in order, in the form `ci library/app:v1`. */
async function pulled({ read }: MetaWorld): Promise<string[]> {
  assert.deepEqual(await read(brokenInvariants), []);
  const entries = await read((reader) => reader.scan(outboxRange(0n), { limit: 2_000 }));
  const events = entries.map(({ value }) => decodeEvent(value));
  return events
    .filter((event) => auditTermsOf(event).operation === "pull")
    .map((event) => `${event.actor} ${auditTermsOf(event).resource}`);
}

test("who pulled what is told once in a while, not for each pull", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    await pushImage(store, app, image, ["v1"]);
    const log = createPullLog(env, { store });
    const ofTag = { repository: app, digest, tag: tag("v1"), actor: "ci" };
    const ofDigest = { ...ofTag, tag: null, actor: "ann" };
    for (const pull of [ofTag, ofTag, ofDigest]) log.note(pull);
    log.note({ ...ofTag, repository: repository("library/gone") });
    assert.deepEqual(await pulled(meta), []);
    await log.write();
    const first = ["ci library/app:v1", `ann library/app@${digest}`];
    assert.deepEqual(await pulled(meta), first);
    log.note(ofTag);
    await log.write();
    assert.deepEqual(await pulled(meta), first);
    await env.clock.sleep(toldAgainMs);
    log.note(ofTag);
    await log.write();
    assert.deepEqual(await pulled(meta), [...first, "ci library/app:v1"]);
  }));

test("more pulls at once than one write takes are left out, and told of later", () =>
  withMeta({}, async (meta) => {
    const { env, store } = meta;
    await pushImage(store, app, image, ["v1"]);
    const log = createPullLog(env, { store });
    for (let n = 0; n < gatheredMax + 3; n += 1) {
      log.note({ repository: app, digest, tag: null, actor: `user-${n}` });
    }
    await log.write();
    assert.equal((await pulled(meta)).length, gatheredMax);
    log.note({ repository: app, digest, tag: null, actor: `user-${gatheredMax}` });
    await log.write();
    assert.equal((await pulled(meta)).length, gatheredMax + 1);
  }));
