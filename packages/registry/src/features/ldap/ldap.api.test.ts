// The LDAP routes against scripted servers, mainly ones that misbehave. `npm run clients -- ldap` tests
// logins and searches against OpenLDAP.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { BerWriter } from "ldapts";
import { type Api, check, codeOf } from "../../management/testing/api-world.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { findUser } from "../users/users.store.ts";

const secret = "stored-search-secret";
const base = "/api/v2.0/ldap";

type Respond = (socket: Socket, messageId: number) => void;

interface Scripted {
  readonly url: string;
  /** Everything that the server has received. */
  received(): string;
}

/** Accepts every bind, and passes every search to `onSearch`. Requests must not be pipelined. */
async function withServer(onSearch: Respond, body: (server: Scripted) => Promise<void>) {
  let received = "";
  const server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.on("data", (request: Buffer) => {
      received += request.toString("latin1");
      const lengthBytes = request.readUInt8(1) > 0x80 ? request.readUInt8(1) - 0x80 : 0;
      const [messageId = 0, operation] = request.subarray(4 + lengthBytes);
      if (operation === 0x60) socket.write(success(messageId, 0x61));
      if (operation === 0x63) onSearch(socket, messageId);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `ldap://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await body({ url, received: () => received }).finally(() => server.close());
}

/** A response with the result code 0. */
function success(messageId: number, operation: number): Buffer {
  return Buffer.from([0x30, 12, 2, 1, messageId, operation, 7, 0x0a, 1, 0, 4, 0, 4, 0]);
}

function entry(messageId: number, dn: string, attributes: Record<string, string>): Buffer {
  const writer = new BerWriter();
  writer.startSequence();
  writer.writeInt(messageId);
  writer.startSequence(0x64);
  writer.writeString(dn);
  writer.startSequence();
  for (const [name, value] of Object.entries(attributes)) {
    writer.startSequence();
    writer.writeString(name);
    writer.startSequence(0x31);
    writer.writeString(value);
    writer.endSequence();
    writer.endSequence();
  }
  for (let depth = 0; depth < 3; depth += 1) writer.endSequence();
  return writer.buffer;
}

const nothing: Respond = (socket, messageId) => void socket.write(success(messageId, 0x65));

async function configure({ call }: Api, url: string, more: object = {}): Promise<void> {
  const body = {
    ldap_url: url,
    ldap_search_dn: "cn=search,dc=x",
    ldap_search_password: secret,
    ldap_base_dn: "dc=x",
    ldap_timeout: 60,
    ...more,
  };
  equal((await call("PUT /api/v2.0/configurations", { body })).status, 200);
}

async function ping({ call }: Api, body?: object) {
  return (await call(`POST ${base}/ping`, { body })).json;
}

check("a ping sends the stored password only to the stored server, as the stored DN", (api) =>
  withServer(nothing, (own) =>
    withServer(nothing, async (other) => {
      await configure(api, own.url);
      for (const body of [{ ldap_url: other.url }, { ldap_search_dn: "cn=other,dc=x" }]) {
        match((await ping(api, body)).message, /ldap_search_password is not set for this server/);
      }
      equal((await ping(api, { ldap_url: other.url, ldap_search_dn: "" })).success, true);
      equal(
        (await ping(api, { ldap_url: other.url, ldap_search_password: "typed" })).success,
        true,
      );
      ok(other.received().includes("typed") && !other.received().includes(secret));
      equal(own.received(), "");

      equal((await ping(api)).success, true);
      ok(own.received().includes(secret));
      await configure(api, own.url.replace("ldap:", "ldaps:"));
      for (const body of [{ ldap_verify_cert: false }, { ldap_url: own.url }]) {
        match((await ping(api, body)).message, /ldap_search_password is not set/);
      }
      ok(!api.lines.join().includes(secret));
    }),
  ),
);

check("searches and imports explain missing settings and invalid input", async ({ call }) => {
  match((await call(`GET ${base}/users/search`)).text, /BAD_REQUEST.*ldap_url is not set/);
  match((await call(`GET ${base}/groups/search?groupdn=dev`)).text, /groupdn must be a DN/);
  const body = { ldap_uid_list: ["ann"] };
  match((await call(`POST ${base}/users/import`, { body })).text, /set auth_mode to ldap_auth/);
});

check("users and groups are found and imported, also with a ranged memberOf", (api) => {
  const attributes = { cn: "ann", mail: "ann@example.com", "memberOf;range=0-1499": "cn=ops,dc=y" };
  const ann: Respond = (socket, id) => {
    socket.write(entry(id, "cn=ann,dc=x", attributes));
    nothing(socket, id);
  };
  return withServer(ann, async ({ url }) => {
    const { call } = api;
    await configure(api, url, { auth_mode: "ldap_auth", ldap_group_admin_dn: "CN=Ops, DC=y" });
    deepEqual((await call(`GET ${base}/users/search?username=ann`)).json, [
      { username: "ann", realname: "ann", email: "ann@example.com" },
    ]);
    deepEqual((await call(`GET ${base}/groups/search?groupname=ann`)).json, [
      { group_name: "ann", group_type: 1, ldap_group_dn: "cn=ann,dc=x" },
    ]);
    const body = { ldap_uid_list: ["ann", " "] };
    const partial = await call(`POST ${base}/users/import`, { body });
    deepEqual([partial.status, partial.json], [404, [{ uid: " ", error: "empty_uid" }]]);
    const again = await call(`POST ${base}/users/import`, { body: { ldap_uid_list: ["ann"] } });
    equal(again.status, 200);
    const user = await withSnapshot(api.store, (snapshot) => findUser(snapshot, "ann"));
    equal(user?.external?.admin, true);
  });
});

const faults: readonly (readonly [string, Respond, RegExp])[] = [
  ["closes the connection", (socket) => void socket.destroy(), /closed the connection|ECONNRESET/],
  [
    "sends a malformed entry",
    (socket, id) => void socket.write(Buffer.from([0x30, 6, 2, 1, id, 0x64, 1, 0xff])),
    /cannot search/,
  ],
  [
    "sends entries without end",
    (socket, id) => {
      const large = entry(id, "cn=ann,dc=x", { cn: "a".repeat(60_000) });
      const send = () => socket.write(large, (error) => error ?? send());
      send();
    },
    /sent more than \d+ bytes/,
  ],
];

for (const [fault, respond, cause] of faults) {
  check(`a server that ${fault} is reported as unavailable`, (api) =>
    withServer(respond, async ({ url }) => {
      await configure(api, url);
      const answer = await api.call(`GET ${base}/users/search`);
      equal(codeOf(answer), "503 UNAVAILABLE");
      match(answer.text, cause);
    }),
  );
}
