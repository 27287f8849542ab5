// Every changing route is audited, and none can put a secret into the log.

import { deepEqual, ok } from "node:assert/strict";
import test from "node:test";
import type { Store } from "@sampan/kv/txn";
import { type ApiRequest, type Context, type Route, reply } from "../../../access/api/route.ts";
import { admin } from "../../../access/api/testing/api-world.ts";
import { withRegistry } from "../../../access/api/testing/matrix-world.ts";
import { routes } from "../../../access/api/testing/routes.ts";
import { withAuth } from "../../../access/auth/testing/auth-world.ts";
import { outboxRows } from "../../../base/events/tables.ts";
import { type ApiEvent, changeText } from "../../../base/schema/index.ts";
import { fullEvent } from "../event.api.ts";
import { withRecording } from "./recording.api.ts";
import { readScript } from "./testing/script.ts";

const audited = routes.filter(({ method, audit }) => method !== "GET" && audit);

/** Empties the outbox, and returns its events. */
async function takeEntries(store: Store): Promise<ApiEvent[]> {
  const outcome = await store.transact(async (transaction) => {
    const rows = await transaction.scan(outboxRows.range(), { limit: 1_000 });
    for (const { key } of rows) transaction.delete(key);
    return rows.map(({ value }) => fullEvent({ ...outboxRows.decode(value), seq: 0 }));
  });
  ok(outcome.type === "committed");
  return outcome.value;
}

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
}

/** Fills every field, and adds one that the schema lacks. Ordinary fields get a URL with credentials. */
function withCanaries(schema: Schema = {}, name = ""): unknown {
  if (schema.anyOf) return withCanaries(schema.anyOf[0], name);
  if (schema.items) return [withCanaries(schema.items, name)];
  if (!schema.properties || Object.keys(schema.properties).length === 0) {
    const isSecret = /pass|secret|token|key|credential$|header|code/.test(name);
    return isSecret ? "Canary" : "https://Canary:Canary@example.com/?sig=Canary";
  }
  const fields = Object.entries(schema.properties).map(([key, each]) => [
    key,
    withCanaries(each, key),
  ]);
  return { ...Object.fromEntries(fields), added_later: "Canary" };
}

test("every changing route is logged without secrets, even if its handler writes no event", () =>
  withAuth(async ({ env, store, auth }) => {
    await takeEntries(store);
    const silent = audited.map(
      (route): Route => ({ ...route, handle: async () => reply(200, null) }),
    );
    const credentialRef = { type: "access-token", userId: 1, tokenId: 7, stamp: "" } as const;
    for (const { operation, schema, handle } of withRecording(silent)) {
      const request: Partial<ApiRequest> = {
        identity: { type: "user", name: "ann", id: 1, admin: true, credentialRef },
        clientAddress: "::ffff:192.0.2.1",
        headers: { authorization: "Canary" },
        query: withCanaries(schema.query),
        body: withCanaries(schema.body),
      };
      await handle({ env, store, auth } as Context, request as ApiRequest);
      const entries = await takeEntries(store);
      const clients = entries.map(
        (entry) => `${entry.username} ${entry.client_address} ${entry.credential}`,
      );
      deepEqual(clients, ["ann 192.0.2.1 access-token:7"], operation);
      deepEqual(
        entries[0]?.changes?.map(changeText).filter((text) => /canary/i.test(text)) ?? [],
        [],
        operation,
      );
    }
  }));

test("real requests are logged with their client, and with the old and new values", (t) =>
  withRegistry(async ({ store, send, lines }) => {
    await takeEntries(store);
    const wrong: string[] = [];
    let id = "";
    for (const requestWith of await readScript(t)) {
      const { method, path, body, expected } = requestWith(id);
      const response = await send({ method, path, body }, admin);
      id = response.headers.get("location")?.split("/").at(-1) ?? id;
      const entries = await takeEntries(store);
      const text = entries
        .flatMap(({ operation_description, details, changes = [] }) => [
          operation_description,
          details && `(${details})`,
          ...changes.map(changeText),
        ])
        .join(", ");
      const hasClient = entries.every(
        (entry) => entry.client_address === "127.0.0.1" && entry.credential === "password:1",
      );
      if (response.status >= 300) wrong.push(`${method} ${path}: ${response.text}`);
      else if (!hasClient) wrong.push(`${method} ${path} has no client: ${text}`);
      else if (!text.includes(expected) || /canary/i.test(text))
        wrong.push(`${method} ${path}: ${text}`);
    }
    deepEqual([...wrong, ...lines.filter((line) => line.includes("audit log"))], []);
  }));
