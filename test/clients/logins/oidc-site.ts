// A registry that uses the test provider, and a browser for both.

import { equal, ok } from "node:assert/strict";
import {
  clientId,
  clientSecret,
  startProvider,
  type TestProvider,
} from "@sampan/registry/oidc/testing";
import type { Page } from "playwright-core";
import { run } from "../../harness/command.ts";
import { waitFor } from "../../harness/wait.ts";
import type { Bench } from "../client.ts";
import { launchBrowser, openTab, type Tab } from "../portal/browser.ts";
import {
  administrator,
  freeEndpoint,
  type OwnRegistry,
  sampanProgram,
  startSampan,
} from "../registry/registry-under-test.ts";

type Credentials = readonly [name: string, secret: string];

export interface OidcSite {
  readonly registry: OwnRegistry;
  readonly provider: TestProvider;
  /** Opens a page with its own cookies. */
  newPage(): Promise<Page>;
  /** What went wrong in the pages so far. */
  problems(): string[];
  /** Runs a `sampan` command as the local administrator. */
  sampan(...args: string[]): Promise<string>;
  /** Repeats a GET until it has this status, which a change at the provider takes time to cause. */
  awaitStatus(credentials: Credentials, path: string, status: number): Promise<void>;
  /** Uses the credentials until the provider has confirmed their user again. */
  awaitRecheck(credentials: Credentials): Promise<void>;
}

const changeTimeoutMs = 60_000;

export async function startOidcSite({ folder, atEnd }: Bench): Promise<OidcSite> {
  const environment = { SAMPAN_LOGIN_RECHECK: "1s" };
  const registry = await startSampan(folder, { ...(await freeEndpoint()), environment });
  atEnd(() => registry.stop());
  const url = `http://${registry.host}`;
  const provider = await startProvider(url);
  atEnd(() => provider.close());
  const browser = await launchBrowser();
  atEnd(() => browser.close());
  const tabs: Tab[] = [];

  async function send(credentials: Credentials, method: string, path: string, body?: object) {
    const authorization = `Basic ${Buffer.from(credentials.join(":")).toString("base64")}`;
    const response = await fetch(`${url}/api/v2.0${path}`, {
      method,
      headers: { authorization, "content-type": "application/json" },
      body: body === undefined ? null : JSON.stringify(body),
    });
    return { status: response.status, text: await response.text() };
  }

  async function change(method: string, path: string, body: object): Promise<void> {
    const answer = await send([administrator.username, administrator.password], method, path, body);
    ok(answer.status < 300, answer.text);
  }

  async function getUntil(
    credentials: Credentials,
    path: string,
    isDone: (status: number) => boolean,
  ) {
    const answer = await waitFor(`GET ${path} to change`, () => send(credentials, "GET", path), {
      until: ({ status }) => isDone(status),
      timeoutMs: changeTimeoutMs,
      pollMs: 100,
    });
    return answer.status;
  }

  await change("PUT", "/configurations", {
    auth_mode: "oidc_auth",
    primary_auth_mode: true,
    oidc_name: "Staff",
    oidc_endpoint: provider.issuer,
    oidc_client_id: clientId,
    oidc_client_secret: clientSecret,
    oidc_scope: "openid,profile,email,groups,offline_access",
    oidc_extra_redirect_parms: '{"prompt":"consent"}',
    oidc_groups_claim: "groups",
    oidc_admin_group: "admins",
    oidc_logout: true,
  });
  for (const [name, role] of Object.entries({ dev: 2, guests: 3 })) {
    const member = { role_id: role, member_group: { group_type: 3, group_name: name } };
    await change("POST", "/projects/team-a/members", member);
  }

  return {
    registry,
    provider,
    async newPage() {
      const tab = await openTab(browser, url);
      tab.allowStatus(409, /\/c\/oidc\/onboard$/);
      tabs.push(tab);
      return tab.page;
    },
    problems: () =>
      tabs
        .flatMap((tab) => tab.problems)
        .filter((problem) => !problem.startsWith(`request to another host: ${provider.issuer}/`)),
    sampan: (...args) =>
      run(process.execPath, [sampanProgram(), ...args], {
        environment: { SAMPAN_URL: url, SAMPAN_PASSWORD: administrator.password },
      }),
    async awaitStatus(credentials, path, status) {
      await getUntil(credentials, path, (got) => got === status);
    },
    async awaitRecheck(credentials) {
      provider.requests.length = 0;
      const isDone = (status: number) => status !== 200 || provider.requests.includes("/me");
      equal(await getUntil(credentials, "/users/current", isDone), 200);
    },
  };
}
