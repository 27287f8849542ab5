import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { trustedTime } from "@sampan/env";
import { tagAgeMinHeader } from "@sampan/oci/model";
import { caughtUp, openSite, runPolicy, type Site, until } from "../testing/sites.ts";

const minuteMs = 60_000;
const latestAt = (site: Site) => site.digestOf("library/app", "latest");
const follow = async (from: Site, to: Site) => caughtUp(from, (await from.link(to)).id);

/** Site `a` pushes first, and `b` half a minute later. The errors are in minutes. */
async function pushApart(t: TestContext, errors: { a: number; b: number }) {
  let passedMs = 0;
  const a = await openSite(t, () => errors.a * minuteMs + passedMs);
  const b = await openSite(t, () => errors.b * minuteMs + passedMs);
  const pass = (ms: number) => {
    passedMs += ms;
    // Without a reading, a site would take this time for a part of its clock's next step.
    for (const site of [a, b]) trustedTime(site.env.clock).history();
  };
  const older = (await a.push("library/app:latest", "older")).digest;
  pass(30_000);
  const newer = (await b.push("library/app:latest", "newer")).digest;
  return { a, b, older, newer, pass };
}

test("an older push from a clock that is ahead does not replace a newer one", async (t) => {
  const { a, b, newer } = await pushApart(t, { a: 10, b: 0 });
  await follow(a, b);
  assert.equal(await latestAt(b), newer);
  await follow(b, a);
  assert.equal(await latestAt(a), newer);
  await a.remove("library/app", "latest");
  await until(async () => (await latestAt(b)) === null);
});

test("a newer push from a late clock replaces an older one, and so does its deletion", async (t) => {
  const { a, b, newer } = await pushApart(t, { a: 0, b: -480 });
  await follow(b, a);
  assert.equal(await latestAt(a), newer);
  await b.remove("library/app", "latest");
  await until(async () => (await latestAt(a)) === null);
});

for (const [name, errors] of [
  ["ahead", { a: 480, b: 0 }],
  ["not set", { a: 0, b: -50 * 525_600 }],
] as const) {
  test(`the newer push wins after the correction of a clock that was ${name}`, async (t) => {
    const current = { ...errors };
    const { a, b, newer } = await pushApart(t, current);
    Object.assign(current, { a: 0, b: 0 });
    await follow(a, b);
    await follow(b, a);
    assert.deepEqual([await latestAt(a), await latestAt(b)], [newer, newer]);
  });
}

test("the sites agree after a correction if a reply takes longer than the pushes are apart", async (t) => {
  const errors = { a: 480, b: 0 };
  const { a, b, newer, pass } = await pushApart(t, errors);
  errors.a = 0;
  await follow(a, b);
  a.faults.intercept = ({ method, url }, response) => {
    if (method === "HEAD" && url?.endsWith("/latest")) response.on("finish", () => pass(40_000));
    return false;
  };
  await follow(b, a);
  assert.deepEqual([await latestAt(a), await latestAt(b)], [newer, newer]);
});

test("a pull policy overrides the tag whatever the clocks", async (t) => {
  const { a, b, newer } = await pushApart(t, { a: 10, b: -10 });
  const filters = [{ type: "name", value: "library/app" }] as const;
  const policy = await a.link(b, { direction: "pull", trigger: { type: "manual" }, filters });
  await runPolicy(a, policy.id);
  assert.equal(await latestAt(a), newer);
});

test("without ages the sites agree, and the other push stays in the history", async (t) => {
  const { a, b, older, newer } = await pushApart(t, { a: 10, b: 0 });
  b.faults.intercept = ({ headers }) => {
    delete headers[tagAgeMinHeader];
    return false;
  };
  await follow(a, b);
  await follow(b, a);
  assert.deepEqual([await latestAt(a), await latestAt(b)], [older, older]);
  assert.equal(await b.digestOf("library/app", newer), newer);
  const history = await fetch(
    `${b.url}/api/v2.0/projects/library/repositories/app/tags/latest/history`,
  );
  assert.match(await history.text(), new RegExp(newer));
});

test("a deletion that a third site relays spares a push that its author has not seen", async (t) => {
  const { a, b, newer } = await pushApart(t, { a: 10, b: 0 });
  const relay = await openSite(t);
  await follow(b, relay);
  const back = await relay.link(b);
  await caughtUp(relay, back.id);
  relay.faults.intercept = ({ method, url }, response) => {
    const isUpload = method === "POST" && url?.includes("/uploads/") === true;
    if (isUpload) response.writeHead(403).end();
    return isUpload;
  };
  const policy = await a.link(relay);
  await a.remove("library/app", "latest");
  await until(() => relay.requests.some((each) => each.startsWith("DELETE")));
  await caughtUp(a, policy.id);
  await caughtUp(relay, back.id);
  assert.equal(await latestAt(b), newer);
  await until(async () => (await latestAt(relay)) === newer);

  await follow(relay, a);
  assert.equal(await latestAt(a), newer);
  await a.remove("library/app", "latest");
  await until(async () => (await latestAt(b)) === null);
});

test("an older push does not replace a newer one if its tag moves during the transfer", async (t) => {
  const { a, b, newer } = await pushApart(t, { a: 10, b: 0 });
  const ages: number[] = [];
  let moving: Promise<unknown> | undefined;
  b.faults.intercept = ({ method, url, headers }) => {
    if (method === "POST") moving ??= a.remove("library/app", "latest");
    if (method === "PUT" && url?.endsWith("/latest")) ages.push(Number(headers[tagAgeMinHeader]));
    return false;
  };
  await follow(a, b);
  await moving;
  assert.ok(ages.length > 0 && ages.every((ms) => ms >= 29_000), `${ages}`);
  assert.equal(await latestAt(b), newer);
});

test("a tag that a replica deleted while its clock was ahead does not block a later push", async (t) => {
  let errorMs = 10 * minuteMs;
  const [a, b] = [await openSite(t), await openSite(t, () => errorMs)];
  await b.push("library/app:latest", "theirs");
  await b.remove("library/app", "latest");
  errorMs = 0;
  const { digest } = await a.push("library/app:latest", "ours");
  await follow(a, b);
  assert.equal(await latestAt(b), digest);
});
