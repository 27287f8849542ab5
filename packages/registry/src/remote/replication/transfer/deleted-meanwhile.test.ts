// A deletion at either site just before a copy writes its tag.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ifStoredHeader, tagVersionHeader } from "@sampan/oci/model";
import { caughtUp, openSite, type Pushed, runPolicy, type Site } from "../testing/sites.ts";

const app = "library/app";
const trigger = { type: "manual" } as const;
const artifacts = "/projects/library/repositories/app/artifacts";

const cosignTagOf = ({ digest }: Pushed) => `${digest.replace(":", "-")}.att`;

/** The replica has a signed index as `old`, and has yet to get it as `new`. */
async function openSites(t: TestContext, { isSignedLast = false, isPlain = false } = {}) {
  const [a, b] = await Promise.all([openSite(t), openSite(t)]);
  const { registry } = b.first;
  const hooks: Replica["hooks"] = [];
  b.faults.intercept = (request, response) => {
    if (isPlain)
      for (const name of [tagVersionHeader, ifStoredHeader]) delete request.headers[name];
    if (!hooks[0]?.pattern.test(`${request.method} ${request.url}`)) return false;
    void hooks
      .shift()
      ?.act()
      .then(() => registry.handle(request, response));
    return true;
  };
  const child = await a.push(app, "child");
  const index = await a.pushIndex(`${app}:old`, [child]);
  const signature = await a.push(app, "signature", { subject: index });
  const seal = await a.push(app, "seal", { subject: signature });
  const cosignTag = cosignTagOf(index);
  if (isSignedLast) await a.pushIndex(`${app}:new`, [child]);
  const cosign = await a.push(`${app}:${cosignTag}`, "cosign");
  async function copy(value: string): Promise<void> {
    const { id } = await a.link(b, { trigger, filters: [{ type: "tag", value }] });
    assert.equal((await runPolicy(a, id)).status, "Succeed");
    assert.deepEqual(hooks, []);
  }
  await copy("old");
  await a.pushIndex(`${app}:new`, [child]);
  const parts = [child.digest, signature.digest, seal.digest, cosignTag];
  return {
    a,
    b: { ...b, hooks },
    child,
    index,
    signature,
    cosignTag,
    cosign,
    copy,
    copyNew: () => copy("new"),
    held: () =>
      Promise.all(["new", ...parts].map(async (each) => (await b.digestOf(app, each)) !== null)),
  };
}

interface Replica extends Site {
  readonly hooks: { readonly pattern: RegExp; act(): Promise<unknown> }[];
}

/** Runs `act` before the site handles the next request that matches. */
function before(site: Replica, pattern: RegExp, act: () => Promise<unknown>): void {
  site.hooks.push({ pattern, act });
}

const putOfNew = /^PUT .*\/new$/;

for (const target of ["Sampan", "another product"]) {
  test(`an image that ${target} deletes during a copy comes back with its signatures`, async (t) => {
    const { b, index, copyNew, held } = await openSites(t, { isPlain: target !== "Sampan" });
    before(b, putOfNew, async () => {
      await b.api("DELETE", `${artifacts}/${index.digest}`);
      assert.deepEqual(await held(), [false, false, false, false, false]);
      // As if another index had kept the child. Without it, the replica refuses the index.
      await b.push(app, "child");
    });
    await copyNew();
    assert.deepEqual(await held(), [true, true, true, true, true]);
    assert.equal(await b.digestOf(app, "new"), index.digest);
  });
}

test("a signature that comes back does not win over a later one", async (t) => {
  const { a, b, index, cosignTag, copyNew } = await openSites(t);
  before(b, putOfNew, async () => {
    await a.push(`${app}:${cosignTag}`, "later");
    await b.api("DELETE", `${artifacts}/${index.digest}`);
  });
  await copyNew();
  const later = await a.digestOf(app, cosignTag);
  await runPolicy(b, (await b.link(a, { trigger })).id);
  await copyNew();
  assert.deepEqual(await Promise.all([a, b].map((it) => it.digestOf(app, cosignTag))), [
    later,
    later,
  ]);
});

test("a tag that is older than its signature brings that back too", async (t) => {
  const { b, index, copyNew, held } = await openSites(t, { isSignedLast: true });
  await b.api("DELETE", `${artifacts}/${index.digest}`);
  await copyNew();
  assert.deepEqual(await held(), [true, true, true, true, true]);
});

for (const when of ["before", "during"]) {
  test(`a cosign tag that the replica deletes ${when} a copy stays deleted`, async (t) => {
    const { b, cosignTag, copyNew, held } = await openSites(t);
    if (when === "before") await b.remove(app, cosignTag);
    else before(b, putOfNew, () => b.remove(app, cosignTag));
    await copyNew();
    assert.deepEqual(await held(), [true, true, true, true, false]);
  });
}

test("a new index does not bring back the deleted cosign tag of its child", async (t) => {
  const { a, b, child, copy } = await openSites(t);
  const cosignTag = cosignTagOf(child);
  await a.push(`${app}:${cosignTag}`, "about the child");
  await copy("old");
  await b.remove(app, cosignTag);
  const other = await a.pushIndex(`${app}:other`, [child, await a.push(app, "second child")]);
  await copy("other");
  const found = await Promise.all(["other", cosignTag].map((each) => b.digestOf(app, each)));
  assert.deepEqual(found, [other.digest, null]);
});

test("signatures that both sites delete during a copy stay deleted", async (t) => {
  const { a, b, signature, cosign, copyNew, held } = await openSites(t, { isPlain: true });
  before(b, putOfNew, async () => {
    for (const site of [a, b]) {
      for (const { digest } of [signature, cosign])
        await site.api("DELETE", `${artifacts}/${digest}`);
    }
  });
  await copyNew();
  assert.deepEqual(await held(), [true, true, false, false, false]);
  assert.equal(await b.digestOf(app, cosign.digest), null);
});

test("an image that the replica deletes just after a copy leaves no signature behind", async (t) => {
  const { b, index, copyNew, held } = await openSites(t);
  before(b, putOfNew, async () =>
    before(b, /^HEAD /, () => b.api("DELETE", `${artifacts}/${index.digest}`)),
  );
  await copyNew();
  assert.deepEqual(await held(), [false, false, false, false, false]);
});

test("the source can delete a signature that has come back at the replica", async (t) => {
  const [a, b] = await Promise.all([openSite(t), openSite(t)]);
  const { id } = await a.link(b);
  const image = await a.push(`${app}:old`, "image");
  const cosignTag = cosignTagOf(image);
  const { digest } = await a.push(`${app}:${cosignTag}`, "cosign");
  await caughtUp(a, id);
  await b.api("DELETE", `${artifacts}/${image.digest}`);
  await a.push(`${app}:new`, "image");
  await caughtUp(a, id);
  assert.equal(await b.digestOf(app, cosignTag), digest);
  await a.remove(app, cosignTag);
  await caughtUp(a, id);
  await runPolicy(b, (await b.link(a, { trigger })).id);
  assert.deepEqual(await Promise.all([a, b].map((it) => it.digestOf(app, cosignTag))), [
    null,
    null,
  ]);
});

test("a deleted cosign tag fails no copy if the replica refuses to serve the image", async (t) => {
  const { b, cosignTag, copy } = await openSites(t);
  await b.api("PUT", "/projects/library", { metadata: { enable_content_trust_cosign: "true" } });
  await b.remove(app, cosignTag);
  for (const tag of ["old", "new"]) await copy(tag);
  await b.api("PUT", "/projects/library", { metadata: { enable_content_trust_cosign: "false" } });
  assert.equal(await b.digestOf(app, cosignTag), null);
  assert.notEqual(await b.digestOf(app, "new"), null);
});
