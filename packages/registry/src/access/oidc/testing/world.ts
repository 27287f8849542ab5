// The management API with a real provider selected, for tests.

import { equal } from "node:assert/strict";
import type { AddressInfo } from "node:net";
import { withSnapshot } from "../../../base/meta/snapshot.ts";
import { listValues } from "../../../base/meta/table-scans.ts";
import { type Api, check } from "../../api/testing/api-world.ts";
import { oidcGrants } from "../grants.store.ts";
import { clientId, clientSecret, startProvider, type TestProvider } from "./provider.ts";
import { createVisitor, type Visitor } from "./visitor.ts";

export interface World extends Api {
  readonly origin: string;
  readonly provider: TestProvider;
  visitor(): Visitor;
  configure(items: object): Promise<void>;
  /** Signs `ann` in, in a new browser. */
  signedIn(): Promise<Visitor>;
  subjects(): Promise<string[]>;
}

export function checkOidc(sentence: string, body: (world: World) => Promise<void>): void {
  check(sentence, async (api) => {
    const origin = `http://127.0.0.1:${(api.server.address() as AddressInfo).port}`;
    const provider = await startProvider(origin);
    provider.accounts.set("ann", { name: "Ann Lee", email: "ann@example.com", groups: ["dev"] });
    const configure = async (items: object) => {
      const answer = await api.call("PUT /api/v2.0/configurations", { body: items });
      equal(answer.status, 200, answer.text);
    };
    const visitor = () => createVisitor(origin);
    const signedIn = async () => {
      const ann = visitor();
      equal(await ann.signIn("ann"), "/projects");
      return ann;
    };
    const subjects = async () => {
      const grants = await withSnapshot(api.store, (reader) => listValues(reader, oidcGrants));
      return grants.map((grant) => grant.subject).sort();
    };
    try {
      await configure({
        auth_mode: "oidc_auth",
        oidc_name: "Staff",
        oidc_endpoint: provider.issuer,
        oidc_client_id: clientId,
        oidc_client_secret: clientSecret,
        oidc_scope: "openid,profile,email,groups,offline_access",
        oidc_extra_redirect_parms: '{"prompt":"consent"}',
        oidc_groups_claim: "groups",
        oidc_admin_group: "admins",
        oidc_auto_onboard: true,
        session_timeout: 10_000,
      });
      await body({ ...api, origin, provider, visitor, configure, signedIn, subjects });
    } finally {
      await provider.close();
    }
  });
}
