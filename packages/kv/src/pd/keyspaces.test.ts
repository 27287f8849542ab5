// Keyspaces: created through the HTTP API, loaded through gRPC, and kept across a power loss.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Keyspace } from "../proto/keyspacepb.ts";
import { ErrorType } from "../proto/pdpb/header.ts";
import { type PdWorld, withPd } from "./testing/pd-world.ts";

const { GetAllKeyspaces, LoadKeyspace, LoadKeyspaceByID } = Keyspace.methods;

async function api(world: PdWorld, method: string, rest: string, sent: object | string = "") {
  const body = typeof sent === "string" ? sent : JSON.stringify(sent);
  const response = await world.pd.page({ method, path: `/pd/api/v2/keyspaces${rest}`, body });
  return { status: response.status, json: JSON.parse(response.body) };
}

async function listed(world: PdWorld, startId = 0, limit = 0): Promise<string> {
  const { keyspaces } = await world.ask(GetAllKeyspaces, { startId, limit });
  return keyspaces.map(({ id, name }) => `${id}=${name}`).join(" ");
}

test("a created keyspace survives a power loss, and loads by name and by ID", () =>
  withPd(async (world) => {
    const created = await api(world, "POST", "", { name: "orders", config: { team: "shop" } });
    const { created_at, state_changed_at, ...rest } = created.json;
    assert.deepEqual(rest, { id: 1, name: "orders", state: "ENABLED", config: { team: "shop" } });
    assert.ok(created_at > 0 && state_changed_at === created_at);
    await world.losePower();
    assert.deepEqual(await api(world, "GET", "/orders"), created);
    assert.deepEqual(await api(world, "GET", "/id/1"), created);
    const { keyspace } = await world.ask(LoadKeyspace, { name: "orders" });
    assert.deepEqual([keyspace?.id, keyspace?.config], [1, [{ key: "team", value: "shop" }]]);
    assert.deepEqual((await world.ask(LoadKeyspaceByID, { id: 1 })).keyspace, keyspace);
    const missing = await world.ask(LoadKeyspaceByID, { id: 2 });
    assert.equal(missing.header?.error?.type, ErrorType.entryNotFound);
    assert.equal((await api(world, "GET", "/Orders")).status, 404);
  }));

test("keyspaces that are created at once never share a name or an ID", () =>
  withPd(async (world) => {
    await api(world, "POST", "/id", { id: 2, name: "chosen" });
    const asked = ["a", "b", "a", "c"].map((name) => api(world, "POST", "", { name }));
    const statuses = (await Promise.all(asked)).map(({ status }) => status);
    assert.deepEqual(statuses, [200, 200, 409, 200]);
    await world.losePower();
    await api(world, "POST", "", '\ufeff{"name":"d"}\r\n');
    assert.equal(await listed(world), "0=DEFAULT 1=a 2=chosen 3=b 4=c 5=d");
    assert.equal(await listed(world, 2, 2), "2=chosen 3=b");
    const page = async (query: string) => {
      const { json } = await api(world, "GET", query);
      return [json.keyspaces.length, json.next_page_token];
    };
    assert.deepEqual(await page("?limit=4"), [4, "4"]);
    assert.deepEqual(await page("?limit=4&page_token=4"), [2, ""]);
    assert.deepEqual(await page("/"), [6, ""]);
  }));

test("a bad keyspace request is rejected with its cause, and creates nothing", () =>
  withPd(async (world) => {
    const rejected: readonly (readonly [string, object | string, number, RegExp])[] = [
      ["", "name=a", 400, /must be JSON/],
      ["", { name: "" }, 400, /invalid keyspace name/],
      ["", { name: "a/b" }, 400, /invalid keyspace name/],
      ["", { name: "a".repeat(21) }, 400, /1 to 20/],
      ["", { name: "DEFAULT" }, 409, /already exists/],
      ["", { name: "a", config: { size: 1 } }, 400, /values are strings/],
      ["", { name: "a", config: "text" }, 400, /must be an object/],
      ["", { name: "a", config: { note: "x".repeat(2000) } }, 400, /larger than/],
      ["", { name: "a", config: { gc_management_type: "keyspace_level" } }, 400, /own GC/],
      ["/id", { name: "a" }, 400, /"id" must be a number/],
      ["/id", { name: "a", id: 2 ** 24 }, 400, /invalid keyspace ID/],
      ["/id", { name: "a", id: 0 }, 409, /with the name DEFAULT/],
      ["/DEFAULT/state", { state: "disabled" }, 405, /not changed or deleted/],
    ];
    for (const [rest, body, status, reason] of rejected) {
      const response = await api(world, "POST", rest, body);
      assert.equal(response.status, status, JSON.stringify(body));
      assert.match(response.json.error, reason);
    }
    assert.equal((await api(world, "GET", "?limit=many")).status, 400);
    assert.equal(await listed(world), "0=DEFAULT");
  }));
