// The backup routes over HTTP. The permission matrix covers users and robots.

import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import type { AddressInfo } from "node:net";
import { decodeItems, encodeEnd, encodeItem } from "@sampan/backup/items";
import type { Item } from "@sampan/backup/source";
import { computeDigest } from "@sampan/oci/model";
import { type Api, admin, check, codeOf } from "../../access/api/testing/api-world.ts";
import { auditEntries } from "../../access/api/testing/audit-entries.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { epochRecord, firstEpoch } from "../../base/meta/epoch.ts";
import { isStored, repository, value } from "../../base/meta/testing/meta-world.ts";
import { backupOriginHeader, backupsPath } from "../../base/schema/index.ts";
import { commitBlob } from "../../content/blobs/blob-links.ts";
import { changeBackupSchedule } from "./schedule.store.ts";

async function readItems(api: Api, hold: string): Promise<{ origin: string; items: Item[] }> {
  const { port } = api.server.address() as AddressInfo;
  const asked = request({
    host: "127.0.0.1",
    port,
    path: `${hold}/items`,
    headers: { authorization: admin },
  });
  const [response] = await once(asked.end(), "response");
  assert.equal(response.statusCode, 200);
  const items: Item[] = [];
  for await (const batch of decodeItems(response)) items.push(...batch);
  return { origin: response.headers[backupOriginHeader], items };
}

check("a backup is read through its hold, also in read-only mode, and is audited", async (api) => {
  const content = Buffer.from("a layer");
  const digest = computeDigest(content);
  const file = await api.blobs.create();
  await file.append(content);
  await file.commit();
  const { location } = file;
  const stored = { digest, location, bytes: content.length };
  value(
    await commitBlob(api.store, {
      ...stored,
      repository: repository("team/app"),
      uploadId: null,
      isStored,
      nowMs: 0,
    }),
  );

  const hold = `${backupsPath}/${(await api.call(`POST ${backupsPath}`)).json.id}`;
  const { origin, items } = await readItems(api, hold);
  assert.equal(JSON.parse(origin).version, "1.2.3");
  assert.deepEqual(
    items.filter(({ type }) => type === "blob"),
    [{ type: "blob", ...stored }],
  );

  await api.call("PUT /api/v2.0/configurations", { body: { read_only: true } });
  assert.equal(codeOf(await api.call("DELETE /api/v2.0/projects/library")), "403 DENIED");
  assert.equal((await api.call(`POST ${backupsPath}`)).status, 201);
  assert.equal((await api.call(`PUT ${hold}`)).status, 200);
  const getBlob = `GET ${hold}/blobs/${digest}?location=${location}&bytes=7`;
  assert.equal((await api.call(getBlob)).text, "a layer");
  assert.equal(
    codeOf(await api.call(`GET ${hold}/blobs/x?location=../x&bytes=7`)),
    "404 NOT_FOUND",
  );
  const absent = location.replace(/.$/, (last) => (last === "0" ? "1" : "0"));
  const blobs = ["../x", absent, location].map((each) => ({ location: each, bytes: 7 }));
  const readBlobs = (body: object) => api.call(`POST ${hold}/blobs`, { body });
  const batch = await readBlobs({ blobs });
  assert.equal(
    batch.text,
    String(Buffer.concat([encodeItem({ type: "file", path: location, content }), encodeEnd(1)])),
  );
  for (const tooMuch of [Array(129).fill(blobs[2]), [{ location, bytes: 65_537 }]]) {
    assert.match(codeOf(await readBlobs({ blobs: tooMuch })), /^4(00|22) /);
  }
  assert.equal((await api.call(`DELETE ${hold}`)).status, 200);
  assert.equal(codeOf(await readBlobs({ blobs })), "412 PRECONDITION");

  await api.call("PUT /api/v2.0/configurations", { body: { read_only: false } });
  for (const what of [`PUT ${hold}`, `GET ${hold}/items`, getBlob]) {
    assert.equal(codeOf(await api.call(what)), "412 PRECONDITION", what);
  }
  const entries = await auditEntries(api, "resource_type=backup");
  assert.deepEqual(
    entries.map(({ username }) => username),
    ["admin", "admin"],
  );
});

check(
  "an administrator's token can make a backup only if it has no limit or expiry",
  async (api) => {
    const cases = [
      [{ name: "lasting", expires_in_days: null }, 201],
      [{ name: "expiring", expires_in_days: 1 }, 403],
      [{ name: "reading", expires_in_days: null, read_only: true }, 403],
    ] as const;
    for (const [body, status] of cases) {
      const { json } = await api.call("POST /api/v2.0/users/current/tokens", { body });
      const authorization = basic("admin", json.secret);
      assert.equal(
        (await api.call(`POST ${backupsPath}`, { authorization })).status,
        status,
        body.name,
      );
    }
  },
);

check("after lost commits a backup can be made, but it must prune nothing", async (api) => {
  const setLoss = (loss: { readonly evidence: string } | null) =>
    api.store.transact(async (transaction) => {
      epochRecord.put(transaction, null, { ...firstEpoch, loss });
    });
  await setLoss({ evidence: "a test" });
  const hold = `${backupsPath}/${(await api.call(`POST ${backupsPath}`)).json.id}`;
  assert.ok((await readItems(api, hold)).items.length > 0);
  assert.match((await api.call(`PUT ${hold}`)).json.pruning_waits, /accept-loss/);
  await setLoss(null);
  assert.equal((await api.call(`PUT ${hold}`)).json.pruning_waits, undefined);
});

check(
  "a lone registry without a schedule refuses a backup, even if it had one before",
  async (api) => {
    const state = {
      createdMs: api.env.clock.now(),
      succeededMs: null,
      failures: 0,
      failedMs: null,
    };
    value(await changeBackupSchedule(api.store, "/backups", () => ({ ...state, lease: null })));
    assert.match((await api.call(`POST ${backupsPath}/runs`)).text, /none is scheduled/);
  },
);
