// Adding, listing and removing trusted signers over HTTP.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { rootCertificates } from "node:tls";
import { type Api, check, codeOf } from "../../access/api/testing/api-world.ts";
import { createSequencer } from "../../base/events/sequencer.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { listSigners, readEffectiveSigners, signersMax } from "./signers.store.ts";

const library = "/api/v2.0/projects/library/signers";
const system = "/api/v2.0/system/signers";

const { publicKey, privateKey } = generateKeyPairSync("ec", {
  namedCurve: "P-256",
  publicKeyEncoding: { type: "spki", format: "pem" },
  privateKeyEncoding: { type: "pkcs8", format: "pem" },
});
const key = { name: "ci", type: "key", public_key: publicKey };
const keyless = { name: "ci", type: "keyless", identity: "a@b.test", issuer: "https://b.test" };
const certificate = {
  name: "corp",
  type: "certificate",
  certificates: rootCertificates.at(-1),
  subject: "C=US,ST=WA,O=Example",
};

async function projectId({ call }: Api, name: string): Promise<number> {
  return (await call(`GET /api/v2.0/projects/${name}`)).json.project_id;
}

check("a project trusts its own signers and the system's", async (api) => {
  const { call } = api;
  const effective = async (name: string) => {
    const id = await projectId(api, name);
    return withSnapshot(api.store, (reader) => readEffectiveSigners(reader, id));
  };
  const revisions = [(await effective("library")).revision];
  const team = await effective("team");
  const change = async (what: string, body?: object): Promise<void> => {
    const answer = await call(what, { body });
    assert.equal(answer.status, 200, answer.text);
    const { revision } = await effective("library");
    assert.ok(!revisions.includes(revision), what);
    revisions.push(revision);
  };
  await change(`POST ${library}`, key);
  assert.deepEqual(await effective("team"), team);
  assert.equal(codeOf(await call(`POST ${library}`, { body: key })), "409 CONFLICT");
  await change(`POST ${system}`, certificate);
  const [own, inherited] = (await call(`GET ${library}`)).json;
  assert.deepEqual([own.scope, own.public_key, own.creator], ["project", publicKey, "admin"]);
  assert.deepEqual([inherited.scope, inherited.name], ["system", "corp"]);
  assert.deepEqual(
    (await effective("team")).signers.map(({ name }) => name),
    ["corp"],
  );
  assert.equal(codeOf(await call(`DELETE ${library}/corp`)), "404 NOT_FOUND");
  await change(`DELETE ${library}/ci`);
  await change(`DELETE ${system}/corp`);
  assert.deepEqual((await effective("library")).signers, []);
});

check("an unusable signer is rejected with the reason", async ({ call }) => {
  const cases: [object, RegExp][] = [
    [{ ...key, name: "../x" }, /name must start/],
    [{ ...key, public_key: " " }, /needs public_key/],
    [{ ...key, public_key: "junk" }, /invalid public_key/],
    [{ ...key, public_key: "x".repeat(70_000) }, /public_key/],
    [{ ...key, public_key: publicKey + privateKey }, /contains a private key/],
    [{ ...key, subject: "*" }, /subject does not apply/],
    [keyless, /needs trusted_root/],
    [{ ...keyless, trusted_root: "{}" }, /invalid trusted_root/],
    [{ ...keyless, identity_pattern: "*" }, /either identity or identity_pattern/],
    [{ ...keyless, identity: "*@b.test" }, /matched exactly/],
    [{ ...keyless, issuer: "b.test" }, /invalid issuer/],
    [{ ...certificate, certificates: publicKey }, /invalid certificates/],
    [{ ...certificate, subject: "junk" }, /invalid subject/],
    [{ ...certificate, timestamp_certificates: "junk" }, /invalid timestamp_certificates/],
  ];
  for (const [body, expected] of cases) {
    const answer = await call(`POST ${library}`, { body });
    assert.ok([400, 422].includes(answer.status), answer.text);
    assert.match(answer.text, expected);
  }
  assert.deepEqual((await call(`GET ${library}`)).json, []);
});

check("a certificate file can have up to 256 KiB", async ({ call }) => {
  const add = (kib: number) => {
    const certificates = certificate.certificates?.padEnd(kib * 1024, "\n");
    return call(`POST ${library}`, { body: { ...certificate, certificates } });
  };
  assert.match((await add(257)).text, /at most 262144 characters/);
  assert.equal((await add(256)).status, 200);
});

check("a project's signers are limited in number and deleted with it", async (api) => {
  const { call } = api;
  const add = (name: string) =>
    call("POST /api/v2.0/projects/team/signers", { body: { ...key, name } });
  for (let index = 0; index < signersMax; index += 1) {
    assert.equal((await add(`key-${index}`)).status, 200);
  }
  assert.match((await add("more")).text, /at most 64 signers/);
  const id = await projectId(api, "team");
  assert.equal((await call("DELETE /api/v2.0/projects/team")).status, 200);
  assert.deepEqual(await withSnapshot(api.store, (reader) => listSigners(reader, id)), []);
});

check("changes are audited", async ({ call, env, store }) => {
  await call(`POST ${library}`, { body: key });
  await call(`DELETE ${library}/ci`);
  await call(`POST ${system}`, { body: key });
  const stop = new AbortController();
  const running = runLoops(env, [createSequencer(env, { store }, { owner: "test" })], stop.signal);
  let entries: Record<string, string>[] = [];
  const deadlineMs = Date.now() + 60_000;
  try {
    while (entries.length < 3 && Date.now() < deadlineMs) {
      entries = (await call("GET /api/v2.0/auditlog-exts?q=resource_type=trusted-signer")).json;
    }
  } finally {
    stop.abort();
    await running;
  }
  assert.deepEqual(
    entries
      .map(({ username, operation, resource }) => `${username} ${operation} ${resource}`)
      .sort(),
    ["admin create ci", "admin create library/ci", "admin delete library/ci"],
  );
});
