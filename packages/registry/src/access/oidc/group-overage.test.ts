import { deepEqual, equal, match } from "node:assert/strict";
import test from "node:test";
import { startReceiver } from "../../delivery/webhooks/testing/receiver.ts";
import { findingsOf } from "../api/testing/findings.ts";
import { outageMsMax, recheckMsDefault } from "../auth/external/external-rechecks.ts";
import { checkOidc, type World } from "./testing/world.ts";

/** Makes the provider send an overage claim, with a Graph whose second page has the admin group. */
async function useOverage({ provider }: World, claims: Record<string, unknown>) {
  const graph = { status: 200, lastPage: '{"value":[{"id":"admins"}]}' };
  const { url } = await startReceiver(test, (response) => {
    const { url: path = "", headers } = response.req;
    const first = { value: [{ id: "dev" }], "@odata.nextLink": `http://${headers.host}/last` };
    if (!/^Bearer \S{20}/.test(headers.authorization ?? "")) response.writeHead(401).end();
    else if (path.startsWith("/v1.0/me/transitiveMemberOf?")) response.end(JSON.stringify(first));
    else response.writeHead(graph.status).end(graph.lastPage);
  });
  provider.discovery = { msgraph_host: new URL(url).host };
  provider.accounts.set("ann", { name: "Ann" });
  provider.alteredClaims = claims;
  return graph;
}

checkOidc(
  "groups beyond the token's limit follow Graph, and outlast only a short outage",
  async (world) => {
    const elsewhere = await startReceiver(test, (response) => response.end());
    const graph = await useOverage(world, {
      _claim_names: { groups: "src1" },
      _claim_sources: { src1: { endpoint: elsewhere.url } },
    });
    const ann = await world.signedIn();
    const body = { role_id: 3, member_group: { group_name: "dev" } };
    await world.call("POST /api/v2.0/projects/team/members", { body });
    const accessAfter = async (ms: number) => {
      world.pass(ms);
      return [
        (await ann.send("/api/v2.0/projects/team")).status,
        (await ann.send("/api/v2.0/users")).status,
      ];
    };
    deepEqual(await accessAfter(0), [200, 200]);
    for (const fault of [
      { status: 429 },
      { status: 200, lastPage: "<h1>Back soon</h1>" },
      { lastPage: JSON.stringify({ value: [], "@odata.nextLink": elsewhere.url }) },
    ]) {
      Object.assign(graph, fault);
      deepEqual(await accessAfter(recheckMsDefault), [200, 200]);
    }
    deepEqual(await accessAfter(outageMsMax), [401, 401]);
    graph.lastPage = '{"value":[]}';
    deepEqual(await accessAfter(recheckMsDefault), [200, 403]);
    deepEqual(elsewhere.received, []);
  },
);

checkOidc(
  "if Graph refuses, the user signs in without groups and that is a finding",
  async (world) => {
    const graph = await useOverage(world, { hasgroups: true });
    const listUsers = async () => (await (await world.signedIn()).send("/api/v2.0/users")).status;
    graph.status = 403;
    equal(await listUsers(), 403);
    match(await findingsOf(world, "oidc-groups-unreadable"), /Ann .*status 403/);
    graph.status = 200;
    equal(await listUsers(), 200);
    equal(await findingsOf(world, "oidc-groups-unreadable"), "");
  },
);

checkOidc("a role under a group's name is a finding while Graph supplies IDs", async (world) => {
  const id = "0f8fad5b-d9cb-469f-a165-70867728950e";
  const findings = () => findingsOf(world, "oidc-groups-by-name");
  const grant = (group_name: string) =>
    world.call("POST /api/v2.0/projects/team/members", {
      body: { role_id: 3, member_group: { group_name } },
    });
  const graph = await useOverage(world, { hasgroups: true });
  graph.lastPage = JSON.stringify({ value: [{ id }] });
  equal(await findings(), "");
  await world.signedIn();
  match(await findings(), /Ann .*"admins"/);
  await world.call("PUT /api/v2.0/configurations", { body: { oidc_admin_group: id } });
  await grant(id);
  equal(await findings(), "");
  await grant("testers");
  match(await findings(), /Ann .*"testers"/);
  world.provider.alteredClaims = { groups: ["testers"] };
  await world.signedIn();
  equal(await findings(), "");
});
