// Terraform compares what it has sent with what it reads, so the API must not normalize a text.

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { rootCertificates } from "node:tls";
import { runTransaction } from "../../base/meta/outcome.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { readGroupFilter } from "../../base/settings/system/configuration.store.ts";
import { baseItems } from "../../base/settings/system/tables.store.ts";
import { changeDraft, newDraft } from "../../remote/registries/registry-draft.api.ts";
import { check } from "./testing/api-world.ts";

const base = "/api/v2.0";

check("a text reads back as it was sent", async ({ call }) => {
  const target = { type: "http", address: "hooks.example.com/a" };
  const hook = { name: " a ", event_types: ["PUSH_ARTIFACT"], targets: [target] };
  for (const [path, body, expected] of [
    ["/usergroups", { group_name: "a ", group_type: 3 }, /"a "/],
    ["/projects/library/webhook/policies", hook, /" a ".*"hooks.example.com\/a"/],
    [
      "/p2p/preheat/instances",
      { name: "a", vendor: "kraken", endpoint: "http://A.test:80/" },
      /A.test:80\//,
    ],
  ] as const) {
    equal((await call(`POST ${base}${path}`, { body })).status, 201, path);
    match((await call(`GET ${base}${path}`)).text, expected);
  }
  const body = { oidc_name: " a", ldap_filter: "(a=b)\n", robot_name_prefix: "robot+" };
  equal((await call(`PUT ${base}/configurations`, { body })).status, 200);
  const { json } = await call(`GET ${base}/configurations`);
  for (const [name, value] of Object.entries(body)) equal(json[name].value, value);
});

test("a certificate keeps its final line break", () => {
  const ca_certificate = `${rootCertificates[0]}\n`;
  equal(changeDraft(newDraft("harbor"), { ca_certificate }).caCertificate, ca_certificate);
});

check("an unknown repository has an empty list of artifacts", async ({ call }) => {
  const { status, json } = await call(`GET ${base}/projects/library/repositories/none/artifacts`);
  deepEqual([status, json], [200, []]);
});

check(
  "a new group filter has Go's syntax, and a stored one keeps JavaScript's",
  async ({ call, store }) => {
    const put = async (oidc_group_filter: string) =>
      (await call(`PUT ${base}/configurations`, { body: { oidc_group_filter } })).status;
    const selected = async () =>
      ["team-a", "A", "a]"].filter(await withSnapshot(store, readGroupFilter));
    const stored = "^(?!b)[[:alpha:]]$";
    await runTransaction(store, async (transaction) => {
      baseItems.put(transaction, null, { oidc_group_filter: stored });
      return { ok: true, value: null };
    });
    deepEqual([await put(stored), await selected()], [200, ["a]"]]);
    deepEqual([await put("^[[:alpha:]]$"), await selected()], [200, ["A"]]);
    deepEqual([await put("(?i)^TEAM-"), await selected()], [200, ["team-a"]]);
    deepEqual([await put(stored), await selected()], [200, ["a]"]]);
    equal(await put("(?i)(?!b)"), 400);
  },
);
