// Rotations on a whole management API. A new job stands for another registry, or for a restart.

import { deepEqual, doesNotMatch, equal, match, notEqual, ok } from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { type AuthWorld, withAuth } from "../../access/auth/testing/auth-world.ts";
import { createScannerCredentials } from "../../access/auth/tokens/scanner-credential.ts";
import { createTokens } from "../../access/auth/tokens/tokens.ts";
import { replaceRevivedKey } from "../../access/keys/lost-revocations.ts";
import { readKeys } from "../../access/keys/open-keys.store.ts";
import { openSecret, sealSecret } from "../../access/keys/sealed-secrets.ts";
import { findMisplacedSecrets } from "../../access/keys/testing/misplaced.ts";
import { firstEpoch } from "../../base/meta/epoch.ts";
import { bytes, featurePrefix, under } from "../../base/meta/keys.ts";
import { runRound } from "../../base/meta/loop-runner.ts";
import { createMasterKeys, masterKeysOf } from "../../base/meta/master-keys.ts";
import { decodeJson, encodeJson } from "../../base/meta/record-bytes.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { value } from "../../base/meta/testing/meta-world.ts";
import type { ApiKey } from "../../base/schema/keys.ts";
import { pullCounters } from "../../content/pulls/tables.store.ts";
import { createRotationJob } from "./rotation.job.ts";
import { rotate as rotateKey } from "./rotation.ts";
import { checkMasterKey } from "./startup.ts";

const minuteMs = 60_000;
const { signal } = new AbortController();
const address = "https://remote.example";
/** A kind of record that the rotation has never been told about. */
const recordKey = bytes(featurePrefix("groups", 200));

const newJob = ({ env, store }: AuthWorld) =>
  createRotationJob(env, { store, masters: masterKeysOf(store) });
const seal = async ({ env, store }: Api) =>
  value(await sealSecret(env, store, { secret: "späte Öffnung", address }));
const get = (store: Store, key: Uint8Array) => withSnapshot(store, (reader) => reader.get(key));

async function put(store: Store, key: Uint8Array, record: object): Promise<void> {
  await store.transact(async (transaction) => transaction.put(key, encodeJson(1, record)));
}

async function readRecord(store: Store): Promise<{ sealed: string; comment?: string }> {
  return decodeJson((await get(store, recordKey)) ?? Buffer.alloc(0), 1);
}

async function openRecord(store: Store): Promise<string | null> {
  return openSecret(store, { ...(await readRecord(store)), address });
}

async function dump(store: Store): Promise<string> {
  const entries = await withSnapshot(store, (reader) => reader.scan(under("S"), { limit: 10_000 }));
  return entries.map((entry) => Buffer.from(entry.value).toString("latin1")).join("\n");
}

async function rotate(
  { call }: Api,
  kind: string,
  { revoke = false, status = 202 } = {},
): Promise<string> {
  const answer = await call(`POST /api/v2.0/system/keys/${kind}/rotate`, { body: { revoke } });
  equal(answer.status, status, answer.text);
  return answer.text;
}

async function states({ call }: Api, kind: string): Promise<string[]> {
  const keys: ApiKey[] = (await call("GET /api/v2.0/system/keys")).json;
  return keys.filter((key) => key.kind === kind).map((key) => key.state);
}

async function findings({ call }: Api): Promise<string[]> {
  const all: { check: string }[] = (await call("GET /api/v2.0/system/health?refresh=true")).json
    .findings;
  return all
    .map((each) => each.check)
    .filter((name) => name.includes("key-"))
    .sort();
}

async function finish(api: AuthWorld): Promise<void> {
  const job = newJob(api);
  await runRound(api.env, job, signal);
  api.pass(32 * minuteMs);
  await runRound(api.env, job, signal);
}

/** Adds a registry that answers every roll call. */
function addRegistry(store: Store): Promise<void> {
  const record = { instance: "other", process: "1", writes: 0, request: 1_000 };
  return put(store, pullCounters.key("other"), record);
}

check("secrets survive rotations, crashes and a request that stores one late", async (api) => {
  const { store, pass } = api;
  const original = await seal(api);
  await put(store, recordKey, { sealed: original, comment: original });
  await rotate(api, "sealing");
  equal(await openRecord(store), "späte Öffnung");
  await runRound(api.env, newJob(api), signal);
  equal((await readRecord(store)).comment, original, "a user's text is never resealed");
  const late = await seal(api);
  await rotate(api, "sealing");
  pass(80 * minuteMs);
  const job = newJob(api);
  await runRound(api.env, job, signal);
  equal(await openRecord(store), "späte Öffnung");
  equal(
    await openSecret(store, { ...(await readRecord(store)), address: "https://other.example" }),
    null,
  );
  await put(store, recordKey, { sealed: late });
  pass(minuteMs);
  await runRound(api.env, job, signal);
  deepEqual(await states(api, "sealing"), ["active", "retiring", "retiring"]);
  deepEqual(await findings(api), ["key-rotation-stuck"]);
  await finish(api);
  deepEqual(await states(api, "sealing"), ["active"]);
  deepEqual(await findings(api), []);
  equal(await openRecord(store), "späte Öffnung");
  for (const sealed of [original, late]) equal(await openSecret(store, { sealed, address }), null);

  const cookie = { sealed: await seal(api), address, isFromClient: true };
  await rotate(api, "sealing");
  notEqual(await openSecret(store, cookie), null);
  await rotate(api, "sealing", { revoke: true });
  equal(await openSecret(store, cookie), null);
  equal(await openRecord(store), "späte Öffnung");

  await put(store, recordKey, { password: late });
  equal((await findMisplacedSecrets(store)).length, 1);
  await put(store, recordKey, {});
});

test("another registry accepts old and new tokens, until their key ends", () =>
  withAuth(async (world) => {
    const { env, store, pass, auth: other } = world;
    const masters = masterKeysOf(store);
    const replaceKey = async (oldKeys: "retire" | "revoke") =>
      value(await rotateKey(env, { store, masters }, { target: "token", oldKeys, actor: "admin" }));
    const issue = async () =>
      value(
        await createScannerCredentials(env, { store }).issue("team/app" as RepositoryName, 86_400),
      );
    async function expectValid(credential: object, isValid: boolean): Promise<void> {
      for (const authorization of Object.values(credential)) {
        const caller = { authorization, clientAddress: null, origin: "http://registry.example" };
        equal((await other.check(caller, { type: "version" })).ok, isValid);
      }
    }
    const first = await issue();
    await expectValid(first, true);
    await replaceKey("retire");
    const second = await issue();
    await expectValid(second, true);
    pass(30 * minuteMs);
    await expectValid(first, true);
    pass(2 * minuteMs);
    await expectValid(first, false);
    await expectValid(second, true);
    await finish(world);
    equal((await readKeys(store, "token")).length, 1);
    await expectValid(second, true);
    await replaceKey("revoke");
    pass(3_000);
    await expectValid(second, false);

    const third = await issue();
    for (const loss of [null, { evidence: "a test" }]) {
      await store.transact((transaction) =>
        replaceRevivedKey(env, masters, transaction, { ...firstEpoch, loss }),
      );
      pass(3_000);
      await expectValid(third, loss === null);
    }
  }));

check("a master key protects an existing store, and can be rotated or given up", async (api) => {
  const { env, store, call } = api;
  await put(store, recordKey, { sealed: await seal(api) });
  value(
    await createTokens(env, { store }).issue({ user: null, credentialRef: null, access: [] }, 60),
  );
  const target = { type: "http", address: "https://chat.example/T0PSECRET", auth_header: "x" };
  const body = { name: "chat", enabled: false, event_types: ["PUSH_ARTIFACT"], targets: [target] };
  const hooks = "/api/v2.0/projects/library/webhook/policies";
  equal((await call(`POST ${hooks}`, { body })).status, 201);
  await call("PUT /api/v2.0/configurations", { body: { trash_retention: "7d" } });
  equal((await call("POST /api/v2.0/projects/team/webhook/policies", { body })).status, 201);
  equal((await call("DELETE /api/v2.0/projects/team")).status, 200);
  match(await dump(store), /"part":"webhook".*T0PSECRET/);

  let file = ["first"];
  const masterKeys = createMasterKeys(async () => file);
  Object.assign(store, { masterKeys });
  await addRegistry(store);
  await runRound(api.env, newJob(api), signal);
  deepEqual(await findings(api), ["master-key-unused"]);
  await store.transact(async (transaction) => transaction.delete(pullCounters.key("other")));
  await runRound(api.env, newJob(api), signal);
  const keys = [...(await readKeys(store, "sealing")), ...(await readKeys(store, "token"))];
  equal(keys.length, 4, "the keys that were stored unencrypted are replaced");
  await finish(api);
  equal((await call(`PUT ${hooks}/1`, { body: (await call(`GET ${hooks}/1`)).json })).status, 200);
  const [shown] = (await call(`GET ${hooks}/1`)).json.targets;
  deepEqual([shown.address, shown.has_auth_header], [target.address, true]);
  const text = await dump(store);
  doesNotMatch(text, /T0PSECRET|privateKey/);
  ok(keys.every((key) => !text.includes(key.bytes.toString("base64url"))));

  match(await rotate(api, "master", { status: 412 }), /first line/);
  file = ["second"];
  deepEqual(await findings(api), ["master-key-missing", "master-key-unused"]);
  await rotate(api, "master");
  deepEqual(await findings(api), []);
  equal(await openRecord(store), "späte Öffnung");

  const start = (lines: string[], lostId: string | null = null) =>
    checkMasterKey(env, { store, masters: createMasterKeys(async () => lines) }, lostId);
  const before = await dump(store);
  match(JSON.stringify(await start([])), /but none is set/);
  match(JSON.stringify(await start(["first"], "another ID")), /add that key/);
  ok((await start(["third", "second"])).ok);
  equal(await dump(store), before);
  ok((await start(["third"], (await masterKeys.list())[0]?.id)).ok);
  file = ["third"];
  equal(await openRecord(store), null);
  equal(await openSecret(store, { sealed: await seal(api), address }), "späte Öffnung");
});

check("a master key hides a webhook's URL that is the only secret", async (api) => {
  const { store, call } = api;
  const targets = [{ type: "http", address: "https://chat.example/T0PSECRET" }];
  const body = { name: "chat", enabled: false, event_types: ["PUSH_ARTIFACT"], targets };
  const hooks = "/api/v2.0/projects/library/webhook/policies";
  equal((await call(`POST ${hooks}`, { body })).status, 201);
  Object.assign(store, { masterKeys: createMasterKeys(async () => ["first"]) });
  await runRound(api.env, newJob(api), signal);
  await finish(api);
  deepEqual(await states(api, "sealing"), ["active"]);
  ok(!(await dump(store)).includes("T0PSECRET"));
  match((await call(`GET ${hooks}/1`)).text, /T0PSECRET/);
});
