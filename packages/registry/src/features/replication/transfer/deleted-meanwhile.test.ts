// A deletion at either site just before a copy writes its tag.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { openSite, runPolicy, type Site } from "../testing/sites.ts";

const app = "library/app";
const trigger = { type: "manual" } as const;
const artifacts = "/projects/library/repositories/app/artifacts";

/** The replica has a signed index as `old`, and has yet to get it as `new`. */
async function openSites(t: TestContext, { isSignedLast = false } = {}) {
  const [a, b] = await Promise.all([openSite(t), openSite(t)]);
  const child = await a.push(app, "child");
  const index = await a.pushIndex(`${app}:old`, [child]);
  const signature = await a.push(app, "signature", { subject: index });
  const seal = await a.push(app, "seal", { subject: signature });
  const cosignTag = `${index.digest.replace(":", "-")}.att`;
  if (isSignedLast) await a.pushIndex(`${app}:new`, [child]);
  await a.push(`${app}:${cosignTag}`, "cosign");
  const policyOf = async (value: string) =>
    (await a.link(b, { trigger, filters: [{ type: "tag", value }] })).id;
  await runPolicy(a, await policyOf("old"));
  await a.pushIndex(`${app}:new`, [child]);
  const parts = [child.digest, signature.digest, seal.digest, cosignTag];
  return {
    a,
    b,
    child,
    index,
    signature,
    cosignTag,
    copyNew: async () =>
      assert.equal((await runPolicy(a, await policyOf("new"))).status, "Succeed"),
    held: () =>
      Promise.all(["new", ...parts].map(async (each) => (await b.digestOf(app, each)) !== null)),
  };
}

/** Runs `act` before the site handles the next request that matches. */
function before(site: Site, pattern: RegExp, act: () => Promise<unknown>): void {
  site.faults.intercept = (request, response) => {
    if (!pattern.test(`${request.method} ${request.url}`)) return false;
    site.faults.intercept = null;
    void act().then(() => site.first.registry.handle(request, response));
    return true;
  };
}

const putOfNew = /^PUT .*\/new$/;

test("an image that the replica deletes during a copy comes back with its signatures", async (t) => {
  const { a, b, child, index, copyNew, held } = await openSites(t);
  before(b, putOfNew, async () => {
    await b.api("DELETE", `${artifacts}/${index.digest}`);
    assert.deepEqual(await held(), [false, false, false, false, false]);
    // As if another index had kept the child. Without it, the replica refuses the index.
    assert.equal((await b.push(app, "child")).digest, child.digest);
  });
  await copyNew();
  assert.deepEqual(await held(), [true, true, true, true, true]);
  assert.equal(await b.digestOf(app, "new"), await a.digestOf(app, "new"));
});

test("a tag that is older than its signature brings that back too", async (t) => {
  const { b, index, copyNew, held } = await openSites(t, { isSignedLast: true });
  await b.api("DELETE", `${artifacts}/${index.digest}`);
  await copyNew();
  assert.deepEqual(await held(), [true, true, true, true, true]);
});

test("a signature that was deleted at the replica on its own stays deleted", async (t) => {
  const { b, cosignTag, copyNew, held } = await openSites(t);
  await b.remove(app, cosignTag);
  await copyNew();
  assert.deepEqual(await held(), [true, true, true, true, false]);
});

test("a signature that both sites delete during a copy stays deleted", async (t) => {
  const { a, b, signature, cosignTag, copyNew, held } = await openSites(t);
  before(b, putOfNew, async () => {
    for (const site of [a, b]) {
      await site.api("DELETE", `${artifacts}/${signature.digest}`);
      await site.remove(app, cosignTag);
    }
  });
  await copyNew();
  assert.deepEqual(await held(), [true, true, false, false, false]);
});

test("an image that the replica deletes just after a copy leaves no signature behind", async (t) => {
  const { b, index, copyNew, held } = await openSites(t);
  before(b, putOfNew, async () =>
    before(b, /^HEAD /, () => b.api("DELETE", `${artifacts}/${index.digest}`)),
  );
  await copyNew();
  assert.deepEqual(await held(), [false, false, false, false, false]);
});
