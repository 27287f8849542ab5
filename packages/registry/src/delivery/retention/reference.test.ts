// Compares dry runs and real runs on random projects with testing/reference.ts.

import assert from "node:assert/strict";
import { fuzz } from "@sampan/oci/testing/fuzz";
import { blobBytes } from "../../base/meta/testing/deletion-world.ts";
import { brokenInvariants } from "../../base/meta/testing/invariants.ts";
import {
  type MetaWorld,
  repository,
  testImage,
  testIndex,
  value,
  withMeta,
} from "../../base/meta/testing/meta-world.ts";
import { type ApiRetentionRule, retentionTemplates } from "../../base/schema/index.ts";
import { createImmutableRule } from "../../content/immutability/immutable-tags.store.ts";
import { listManifests } from "../../content/manifests/manifests.ts";
import { addPulls } from "../../content/pulls/pulls.store.ts";
import { listTagsOf } from "../../content/tags/tags.ts";
import { applyReference, type Scenario, type Stored } from "./testing/reference.ts";
import { dayMs, library, pushAt, runPolicy, setPolicy } from "./testing/retention-world.ts";

const repositories = ["library/app", "library/tools/lint"];
/** The pushes are this far apart. No multiple of it that the test uses is near a whole day. */
const stepMs = dayMs / 4 + 600_000;
const steps = 24;

fuzz({ name: "retention deletes what a simple implementation deletes", rounds: 40 }, (random) =>
  withMeta({ seed: random.int(2 ** 30) }, async (meta) => {
    const { env, store } = meta;
    const all = await pushRandomly(meta);
    const scenario: Scenario = {
      rules: Array.from({ length: 1 + random.int(3) }, (_, index) => randomRule(meta, index)),
      unit: pick(meta, ["artifact", "tag"] as const),
      immutableTags: pick(meta, ["none", "v1*"]),
      nowMs: env.clock.now(),
      graceMs: pick(meta, [0, dayMs]),
    };
    const { rules, unit, immutableTags, graceMs, nowMs } = scenario;
    await setPolicy(meta, rules, { unit });
    const selector = (pattern: string) => ({ pattern, excludes: false });
    const rule = { disabled: false, repositories: selector("**"), tags: selector(immutableTags) };
    value(await createImmutableRule(store, { project: library, rule, actor: "ann", nowMs }));

    const bytesOf = () => new Set([...all].flatMap(({ image }) => image.blobs)).size * blobBytes;
    const before = { state: describe(all), bytes: bytesOf() };
    for (const name of repositories) applyReference(all, name, scenario);

    const dry = await runPolicy(env, { store, graceMs, isDryRun: true });
    assert.deepEqual(await readState(meta), before.state);
    assert.equal(dry?.freedBytes ?? 0, before.bytes - bytesOf());
    assert.deepEqual(await runPolicy(env, { store, graceMs }), dry);
    assert.deepEqual(await readState(meta), describe(all));
    assert.deepEqual(await meta.read(brokenInvariants), []);
  }),
);

function pick<Choice>({ env }: MetaWorld, choices: readonly Choice[]): Choice {
  return choices[env.random.int(choices.length || 1)] as Choice;
}

function randomRule(meta: MetaWorld, priority: number): ApiRetentionRule {
  const template = pick(
    meta,
    Object.keys(retentionTemplates).filter((name) => name !== "latestVersionK"),
  );
  const tagSelector = () => ({
    decoration: pick(meta, ["matches", "matches", "excludes"]),
    pattern: pick(meta, ["**", "**", "v*", "pr-*", "v2*"]),
    extras: pick(meta, ["", '{"untagged":true}', '{"untagged":false}']),
  });
  const decoration = pick(meta, ["repoMatches", "repoMatches", "repoMatches", "repoExcludes"]);
  return {
    priority,
    disabled: meta.env.random.int(8) === 0,
    template,
    params: { [template]: meta.env.random.int(5) },
    tag_selectors: Array.from({ length: pick(meta, [1, 1, 2]) }, tagSelector),
    scope_selectors: { repository: [{ decoration, pattern: pick(meta, ["**", "**", "app"]) }] },
  };
}

/** Pushes images that share layers, indexes, signatures and attestations, and tags and pulls them. */
async function pushRandomly(meta: MetaWorld): Promise<Set<Stored>> {
  const { env, calm } = meta;
  const all = new Set<Stored>();
  const startMs = env.clock.now() - steps * stepMs;
  for (let step = 0; step < steps; step += 1) {
    const nowMs = startMs + step * stepMs;
    const name = repository(pick(meta, repositories));
    const images = [...all].filter((each) => each.repository === name && each.subject === null);
    const kinds = ["image", "image", "image", "index", "tag", "pull", "signature", "attestation"];
    const kind = images.length === 0 ? "image" : pick(meta, kinds);
    const target = pick(meta, images);
    const tag = `${pick(meta, ["v", "pr-"])}${step}`;
    if (kind === "pull") {
      // Harbor also sets the pull time of each index that lists it.
      for (const each of all) {
        if (each === target || each.children.includes(target)) each.pulledMs = nowMs;
      }
      const pulledMs = new Map([[target.image.digest, nowMs]]);
      value(await addPulls(calm, [{ repository: name, count: 1, pulledMs }]));
      continue;
    }
    if (kind === "tag") {
      target.tags.set(tag, nowMs);
      await pushAt(calm, target.image, { repository: name, tags: [tag], nowMs });
      continue;
    }
    const children = kind === "index" ? [...new Set([target, pick(meta, images)])] : [];
    const subject = kind === "signature" || kind === "attestation" ? target : null;
    const layers = [`layer ${env.random.int(8)}`];
    const image =
      kind === "index"
        ? testIndex(children.map((child) => child.image))
        : testImage(`${step}`, { layers, ...(kind === "signature" && { subject: target.image }) });
    if (images.some((each) => each.image.digest === image.digest)) continue;
    let tags = subject === null && env.random.int(3) > 0 ? [tag] : [];
    if (kind === "attestation") {
      tags = [`${target.image.digest.replace(":", "-")}.att`];
      for (const other of all) if (other.subject === target) other.tags.delete(tags[0] ?? "");
    }
    await pushAt(calm, image, { repository: name, tags, nowMs });
    const times = { createdMs: nowMs, pulledMs: 0, tags: new Map(tags.map((t) => [t, nowMs])) };
    all.add({ repository: name, image, children, subject, ...times });
  }
  return all;
}

function describe(all: ReadonlySet<Stored>): string[] {
  return [...all]
    .map((each) => `${each.repository} ${each.image.digest} ${[...each.tags.keys()].sort()}`)
    .sort();
}

function readState({ read }: MetaWorld): Promise<string[]> {
  return read(async (reader) => {
    const lines: string[] = [];
    for (const name of repositories.map(repository)) {
      const { manifests } = await listManifests(reader, name, { after: null, limit: steps });
      for (const { digest } of manifests) {
        lines.push(`${name} ${digest} ${await listTagsOf(reader, name, { digest, limit: steps })}`);
      }
    }
    return lines.sort();
  });
}
