// A registry that uses the test directory, and the ways in which the LDAP checks call it.

import { equal } from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { Attribute, Change } from "ldapts";
import { run } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Bench } from "../client.ts";
import {
  administrator,
  freeEndpoint,
  type OwnRegistry,
  sampanProgram,
  startSampan,
} from "../registry/registry-under-test.ts";
import { domain, groupDn, password, searchAccount } from "./ldap-entries.ts";
import { createLdapServer, type LdapServer } from "./ldap-server.ts";

export interface Answer {
  readonly status: number;
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: checks look into bodies of any form
  readonly json: any;
}

/** Sends a request such as `GET /users` to the management API. */
export type Caller = (what: string, body?: object) => Promise<Answer>;

export interface SiteRegistry {
  readonly url: string;
  readonly registry: OwnRegistry;
  /** The local administrator. */
  readonly admin: Caller;
  as(name: string, secret?: string): Caller;
  /** Runs a `sampan` command as the local administrator. */
  sampan(...args: string[]): Promise<string>;
}

export interface Site extends SiteRegistry {
  readonly directory: LdapServer;
  /** Applies the usual settings with these changes. */
  configure(changes?: object): Promise<void>;
  modify(dn: string, operation: Change["operation"], type: string, value: string): Promise<void>;
}

/** Starts a registry that trusts the CA in the file `authority`, and rechecks users every second. */
export async function startSiteRegistry(
  { folder, atEnd }: Bench,
  authority: string,
): Promise<SiteRegistry> {
  const environment = {
    NODE_EXTRA_CA_CERTS: authority,
    SAMPAN_LOGIN_RECHECK: "1s",
    SAMPAN_TRUSTED_PROXIES: "127.0.0.1",
  };
  const registry = await startSampan(folder, { ...(await freeEndpoint()), environment });
  atEnd(() => registry.stop());
  const url = `http://${registry.host}`;

  let callers = 0;
  const as: Site["as"] = (name, secret = password) => {
    // Each caller has its own address, so that one check's failed logins do not throttle the next.
    callers += 1;
    const headers = {
      authorization: `Basic ${Buffer.from(`${name}:${secret}`).toString("base64")}`,
      "content-type": "application/json",
      "x-forwarded-for": `10.${callers}.0.1`,
    };
    return async (what, body) => {
      const [method = "", path = ""] = what.split(" ");
      const request = { method, headers, body: body === undefined ? null : JSON.stringify(body) };
      const response = await fetch(`${url}/api/v2.0${path}`, request);
      const text = await response.text();
      return { status: response.status, text, json: /^[[{]/.test(text) ? JSON.parse(text) : null };
    };
  };
  return {
    url,
    registry,
    admin: as(administrator.username, administrator.password),
    as,
    sampan: (...args) =>
      run(process.execPath, [sampanProgram(), ...args], {
        environment: { SAMPAN_URL: url, SAMPAN_PASSWORD: administrator.password },
      }),
  };
}

export async function startSite(bench: Bench): Promise<Site> {
  const directory = await createLdapServer(join(bench.folder, "directory"));
  bench.atEnd(() => directory.stop());
  await directory.start();
  const site = await startSiteRegistry(bench, directory.authority);
  const settings = {
    auth_mode: "ldap_auth",
    ldap_url: directory.url,
    ldap_search_dn: searchAccount.dn,
    ldap_search_password: searchAccount.password,
    ldap_base_dn: domain,
    ldap_filter: "objectClass=person",
    ldap_uid: "uid",
    ldap_timeout: 60,
    ldap_verify_cert: true,
    ldap_group_base_dn: `ou=groups,${domain}`,
    // The server writes this DN in lower case and without spaces.
    ldap_group_admin_dn: groupDn("admins").toUpperCase().replaceAll(",", ", "),
    ldap_group_membership_attribute: "memberof",
    ldap_group_attach_parallel: false,
    ldap_start_tls: false,
    ldap_nested_groups: false,
  };
  return {
    ...site,
    directory,
    async configure(changes = {}) {
      expectStatus(await site.admin("PUT /configurations", { ...settings, ...changes }), 200);
    },
    modify: (dn, operation, type, value) =>
      directory.change((client) => {
        const modification = new Attribute({ type, values: [value] });
        return client.modify(dn, new Change({ operation, modification }));
      }),
  };
}

/** Returns a caller that uses a new access token, so that the directory is not sent a password. */
export async function tokenOf(site: SiteRegistry, name: string): Promise<Caller> {
  const created = await site.as(name)("POST /users/current/tokens", { name: "check" });
  return site.as(name, expectStatus(created, 201).json.secret);
}

/** Makes a group a member of the private project `team-a`. */
export async function addGroup(site: Site, dn: string, role: "developer" | "guest"): Promise<void> {
  const member = {
    role_id: role === "developer" ? 2 : 3,
    member_group: { group_type: 1, ldap_group_dn: dn },
  };
  expectStatus(await site.admin("POST /projects/team-a/members", member), 201);
}

export function expectStatus(answer: Answer, status: number): Answer {
  equal(answer.status, status, `expected ${status}, got ${answer.status} ${answer.text}`);
  return answer;
}

const changeTimeoutMs = 60_000;

/** Repeats the request until it has this status, which a change in the directory takes time to cause. */
export async function awaitStatus(request: () => Promise<Answer>, status: number): Promise<void> {
  await waitFor(`status ${status}`, request, {
    until: (answer) => answer.status === status,
    timeoutMs: changeTimeoutMs,
    pollMs: 100,
  });
}

/** Runs `body` with the URL of another server, and fails if anything connects to it. */
export async function withUnusedServer(body: (url: string) => Promise<void>): Promise<void> {
  let connections = 0;
  const server = createServer((socket) => {
    connections += 1;
    socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    await body(`ldap://127.0.0.1:${(server.address() as AddressInfo).port}`);
    equal(connections, 0, "the registry connected to the other server");
  } finally {
    server.close();
  }
}
