// The LDAP routes against scripted servers, mainly ones that misbehave. `npm run clients -- ldap` tests
// logins and searches against OpenLDAP.

import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { freeAddress } from "@sampan/env/testing/ports";
import { BerWriter } from "ldapts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { type Api, check, codeOf } from "../api/testing/api-world.ts";
import { findingsOf } from "../api/testing/findings.ts";
import { basic } from "../auth/testing/auth-world.ts";
import { knownDirectory } from "../groups/group-records.store.ts";
import { findUser } from "../users/users.store.ts";
import { createUseDirectory } from "./access.ts";

const secret = "stored-search-secret";
const base = "/api/v2.0/ldap";

type Respond = (socket: Socket, messageId: number, request: string) => void;

interface Script {
  readonly onSearch: Respond;
  /** By default, every bind is accepted. */
  onBind?: Respond;
  /** `serve` serves the requests of another socket. */
  onStartTls?: (socket: Socket, serve: (secure: Socket) => void) => void;
}

interface Scripted {
  readonly url: string;
  /** Everything that the server has received, after decryption. */
  received(): string;
  /** What it has received without TLS. */
  receivedInClear(): string;
  connections(): number;
}

/** Requests must not be pipelined. */
async function withServer(given: Respond | Script, body: (server: Scripted) => Promise<void>) {
  const script: Script = typeof given === "function" ? { onSearch: given } : given;
  const seen = { all: "", inClear: "", connections: 0 };
  const serve = (socket: Socket) => {
    socket.on("error", () => undefined);
    socket.on("data", (request: Buffer) => {
      const text = request.toString("latin1");
      seen.all += text;
      if (!(socket instanceof TLSSocket)) seen.inClear += text;
      const lengthBytes = request.readUInt8(1) > 0x80 ? request.readUInt8(1) - 0x80 : 0;
      const [messageId = 0, operation] = request.subarray(4 + lengthBytes);
      if (operation === 0x60) (script.onBind ?? bindResult(0))(socket, messageId, text);
      if (operation === 0x63) script.onSearch(socket, messageId, text);
      if (operation === 0x77) script.onStartTls?.(socket, serve);
    });
  };
  const server = createServer((socket) => {
    seen.connections += 1;
    serve(socket);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  await body({
    url: `ldap://127.0.0.1:${(server.address() as AddressInfo).port}`,
    received: () => seen.all,
    receivedInClear: () => seen.inClear,
    connections: () => seen.connections,
  }).finally(() => server.close());
}

function result(messageId: number, operation: number, code = 0): Buffer {
  return Buffer.from([0x30, 12, 2, 1, messageId, operation, 7, 0x0a, 1, code, 4, 0, 4, 0]);
}

function bindResult(code: number): Respond {
  return (socket, messageId) => void socket.write(result(messageId, 0x61, code));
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

const nothing: Respond = (socket, messageId) => void socket.write(result(messageId, 0x65));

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
      await configure(api, own.url, { ldap_start_tls: true });
      const weaker = [{ ldap_start_tls: false }, { ldap_verify_cert: false }];
      for (const body of [...weaker, { ldap_url: `${own.url} ${other.url}` }]) {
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
  const ann: Respond = (socket, id, request) => {
    socket.write(entry(id, "cn=ann,dc=x", attributes));
    nothing(socket, id, request);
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

/** Finds ann, whatever the search. */
const findAnn: Respond = (socket, id) =>
  void socket.write(Buffer.concat([entry(id, "cn=ann,dc=x", { cn: "ann" }), result(id, 0x65)]));

async function logIn({ call }: Api, password: string): Promise<number> {
  const authorization = basic("ann", password);
  return (await call("GET /api/v2.0/users/current", { authorization })).status;
}

/** Returns a self-signed certificate and its key in one PEM text, or "" without openssl. */
function selfSigned(): string {
  const key = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout - -out -";
  const args = `req -x509 -subj /CN=ldap.test ${key}`.split(" ");
  return spawnSync("openssl", args, { encoding: "utf8" }).stdout ?? "";
}

check("with StartTLS, a password is sent only over a connection that was upgraded", (api) => {
  const script: Script = { onSearch: findAnn };
  return withServer(script, async (server) => {
    await configure(api, server.url, { auth_mode: "ldap_auth", ldap_start_tls: true });
    const accepted = result(1, 0x78);
    const failures: readonly (readonly [(socket: Socket) => void, RegExp])[] = [
      [(socket) => socket.write(result(1, 0x78, 2)), /refused StartTLS \(LDAP result code 2\)/],
      [(socket) => socket.end(), /closed the connection/],
      [(socket) => socket.end(accepted), /cannot connect/],
      [(socket) => socket.write(Buffer.concat([accepted, result(2, 0x61)])), /is not valid/],
    ];
    for (const [onStartTls, cause] of failures) {
      script.onStartTls = onStartTls;
      match((await ping(api)).message, cause);
    }
    await configure(api, server.url, { ldap_group_admin_dn: "Domain Admins" });
    match((await ping(api)).message, /ldap_group_admin_dn must be a DN/);
    await configure(api, server.url, { ldap_group_admin_dn: "" });
    const pem = selfSigned();
    if (pem !== "") {
      script.onStartTls = (socket, serve) => {
        socket.removeAllListeners("data").write(accepted);
        serve(new TLSSocket(socket, { isServer: true, key: pem, cert: pem }));
      };
      match((await ping(api)).message, /certificate is not trusted/);
      ok(!server.received().includes(secret));
      await configure(api, server.url, { ldap_verify_cert: false });
      equal(await logIn(api, "first-password"), 200);

      // The library reconnects for a request that follows the end of the connection.
      const before = server.connections();
      script.onBind = (socket, id, request) =>
        request.includes("cn=ann") ? socket.destroy() : bindResult(0)(socket, id, request);
      const used = await createUseDirectory(api.env, api)(
        await api.auth.configuration(),
        (directory) =>
          directory
            .checkPassword("ann", "second-password")
            .catch(() => directory.bindSearchAccount()),
      );
      match(used.ok ? "" : used.error.message, /closed the connection/);
      equal(server.connections(), before + 1);
    }
    doesNotMatch(server.receivedInClear(), /secret|password/);
  });
});

check("logins fail over, stay with the server that works, and try a wrong password once", (api) => {
  const scripts: [Script, Script] = [{ onSearch: findAnn }, { onSearch: findAnn }];
  return withServer(scripts[0], (first) =>
    withServer(scripts[1], async (second) => {
      const onUserBind = (index: 0 | 1, respond: Respond) => {
        scripts[index].onBind = (socket, id, request) =>
          (request.includes("cn=ann") ? respond : bindResult(0))(socket, id, request);
      };
      const attempt = async (password: string) => [
        await logIn(api, password),
        ...[first, second].map((server) => server.received().includes(password)),
      ];
      const refusing = `ldap://${await freeAddress()}`;
      await configure(api, `${refusing}, ${first.url}\n${second.url}`, { auth_mode: "ldap_auth" });
      deepEqual(await attempt("after-refusal"), [200, true, false]);
      const { success, message } = await ping(api);
      equal(success, true);
      match(message, /connection refused; connected to .*; connected to /);

      onUserBind(0, bindResult(49));
      deepEqual(await attempt("wrong-one"), [401, true, false]);
      onUserBind(0, bindResult(51));
      deepEqual(await attempt("when-busy"), [200, true, true]);
      onUserBind(0, bindResult(0));
      deepEqual(await attempt("remembered"), [200, false, true]);
      onUserBind(1, (socket) => socket.destroy());
      deepEqual(await attempt("no-verdict"), [503, false, true]);
      deepEqual(await attempt("next-login"), [200, true, false]);

      scripts[0].onBind = bindResult(49);
      const before = second.connections();
      equal(await logIn(api, "wrong-search-password"), 503);
      const refused = await ping(api);
      equal(refused.success, false);
      match(refused.message, /invalid credentials.*remaining servers were not tested/);
      equal(second.connections(), before);
    }),
  );
});

check("a server that hangs in StartTLS or in a search is left at its deadline", (api) => {
  let expire = () => {};
  const timer: typeof api.env.clock.timer = (ms, fire) => {
    expire = fire;
    return api.env.clock.timer(ms, fire);
  };
  const env = { ...api.env, clock: { ...api.env.clock, timer } };
  return withServer({ onSearch: () => expire(), onStartTls: () => expire() }, (hung) =>
    withServer({ onSearch: findAnn, onStartTls: (socket) => socket.end() }, async (other) => {
      const find = async (ldap_start_tls: boolean) => {
        await configure(api, `${hung.url} ${other.url}`, { ldap_start_tls });
        const found = await createUseDirectory(env, api)(
          await api.auth.configuration(),
          (directory) => directory.findByName("ann"),
        );
        return found.ok ? String(found.value?.name) : found.error.message;
      };
      equal(await find(false), "ann");
      match(await find(true), /did not respond within ldap_timeout; .*closed the connection/);
    }),
  );
});

check("a directory in use is a finding while it is down or refuses the search account", (api) => {
  const onBind: Respond = (socket, id, text) =>
    bindResult(text.includes(secret) ? 0 : 49)(socket, id, text);
  return withServer({ onSearch: nothing, onBind }, async (server) => {
    const found = () => findingsOf(api, "ldap-unreachable");
    const down = `ldap://${await freeAddress()}`;
    await configure(api, down);
    equal(await found(), "");
    await configure(api, down, { auth_mode: "ldap_auth" });
    match(await found(), /config set ldap_url/);
    await configure(api, server.url, { ldap_search_password: "expired" });
    match(await found(), /set-secret ldap_search_password/);
    match(await found(), /refused/);
    equal(server.connections(), 1, "the check must not lock the account");
    await configure(api, server.url);
    equal(await found(), "");
  });
});

check("the health check sends no password if StartTLS fails", (api) =>
  withServer({ onSearch: nothing, onStartTls: (socket) => socket.destroy() }, async (server) => {
    await configure(api, server.url, { auth_mode: "ldap_auth", ldap_start_tls: true });
    match(await findingsOf(api, "ldap-unreachable"), /not available/);
    ok(!server.received().includes(secret));
  }),
);

check("groups keep their roles on a replica, but not in another directory", (api) => {
  const ops = "cn=ops,dc=x";
  const shown = { directory: "", user: "" };
  const respond: Respond = (socket, id, request) => {
    const { directory, user: cn } = shown;
    if (request.includes("displayName"))
      socket.write(entry(id, `cn=${cn},dc=x`, { cn, memberOf: ops }));
    else if (request.includes(ops)) socket.write(entry(id, ops, { cn: "ops" }));
    else if (directory === "hidden") return void socket.write(result(id, 0x65, 50));
    else socket.write(entry(id, "dc=x", { entryUUID: directory }));
    nothing(socket, id, request);
  };
  async function expectRoles(directory: string, user: string, hasRoles: boolean) {
    Object.assign(shown, { directory, user });
    await api.call(`POST ${base}/users/import`, { body: { ldap_uid_list: [user] } });
    const found = await withSnapshot(api.store, (snapshot) => findUser(snapshot, user));
    deepEqual(
      [found?.external?.admin, found?.groupIds ?? []],
      [hasRoles, hasRoles ? [1] : []],
      user,
    );
  }
  return withServer(respond, (first) =>
    withServer(respond, async (second) => {
      await configure(api, first.url, { auth_mode: "ldap_auth", ldap_group_admin_dn: ops });
      await expectRoles("old", "ann", true);
      await configure(api, second.url);
      await expectRoles("old", "ben", true);
      await expectRoles("hidden", "cleo", false);
      await expectRoles("old", "cleo", true);
      await expectRoles("new", "dora", false);
      await expectRoles("hidden", "emma", false);
      await expectRoles("old", "finn", true);
      await expectRoles("new", "gus", false);
      match(await findingsOf(api, "groups-of-other-issuer"), /sampan group adopt/);
      await api.call("PUT /api/v2.0/usergroups/1", {
        body: { group_name: "ops", sampan_issuer: "" },
      });
      await expectRoles("new", "gus", true);
    }),
  );
});

// A directory is written as the identifier of its top entry and the prefix of its users' identifiers.
for (const [before, after, change, hasRoles] of [
  ["/", "/", "nothing", true],
  ["/", "/", "release", true],
  ["/", "/", "URL", false],
  ["/", "/", "release and URL", false],
  ["/a", "/a", "URL", true],
  ["/a", "/b", "nothing", false],
  ["a/a", "/a", "URL", true],
  ["a/a", "/", "URL", false],
  ["a/a", "a/a", "release and URL", true],
  ["a/a", "b/b", "release", false],
  ["a/a", "/", "release", false],
  ["a/a", "a/a", "base", true],
  ["/a", "/a", "base", true],
  ["/", "/", "base", true],
  ["a/a", "b/b", "base", false],
  ["a/a", "/", "base", false],
  ["/a", "/b", "base", false],
  ["a/a", "b/b", "base, with the old one gone,", false],
] as const) {
  const outcome = hasRoles ? "keeps its roles" : "needs confirmation";
  check(`directory ${after} after ${before} and a change of ${change} ${outcome}`, (api) => {
    const ops = "cn=ops,dc=x";
    let shown: string = before;
    const respond: Respond = (socket, id, request) => {
      const [top, prefix] = shown.split("/");
      const cn = ["anna", "bert", "cleo"].find((name) => request.includes(name));
      const dn = request.includes("dc=y") ? "dc=y" : "dc=x";
      if (cn === "anna" && shown === after && change.includes("gone"))
        return void socket.write(result(id, 0x65, 32));
      if (cn === "anna" && dn === "dc=y") return nothing(socket, id, request);
      if (cn !== undefined) {
        const ids = prefix ? { entryUUID: prefix + cn } : {};
        socket.write(entry(id, `cn=${cn},${dn}`, { cn, memberOf: ops, ...ids }));
      } else if (request.includes(ops)) socket.write(entry(id, ops, { cn: "ops" }));
      else if (top) socket.write(entry(id, dn, { entryUUID: top + dn }));
      nothing(socket, id, request);
    };
    async function expectRoles(user: string, expected: boolean) {
      await api.call(`POST ${base}/users/import`, { body: { ldap_uid_list: [user] } });
      const found = await withSnapshot(api.store, (snapshot) => findUser(snapshot, user));
      deepEqual([found?.external?.admin, found?.groupIds ?? []], [expected, expected ? [1] : []]);
    }
    return withServer(respond, (first) =>
      withServer(respond, async (second) => {
        await configure(api, first.url, { auth_mode: "ldap_auth", ldap_group_admin_dn: ops });
        await expectRoles("anna", true);
        // Release 0.4.0 records nothing about the directory.
        if (change.includes("release"))
          await api.store.transact(async (at) => knownDirectory.put(at, null, { entries: [] }));
        if (change.includes("URL")) await configure(api, second.url);
        if (change.includes("base"))
          await configure(api, first.url, { ldap_base_dn: "dc=y", ldap_group_base_dn: "dc=x" });
        shown = after;
        await api.pass(1);
        for (const user of ["bert", "bert", "cleo"]) await expectRoles(user, hasRoles);
        equal(/group adopt/.test(await findingsOf(api, "groups-of-other-issuer")), !hasRoles);
        const body = { group_name: "ops", sampan_issuer: "" };
        await api.call("PUT /api/v2.0/usergroups/1", { body });
        await expectRoles("bert", true);
      }),
    );
  });
}
