// Finds the policies and registry endpoints that `sampan replication` is given by name or ID.

import type { ApiRegistry, ApiReplicationPolicy } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { findIn } from "../client/lists.ts";
import type { Answer, ServerClient } from "../client/server-client.ts";

export const policyWord = { "<POLICY>": "the name or ID of the policy" } as const;

interface Named {
  readonly id: number;
  readonly name: string;
}

/** Harbor omits fields that are empty, so only the ID and the name are certain. */
export type Policy = Partial<ApiReplicationPolicy> & Named;

export async function findPolicy(server: ServerClient, given: string): Promise<Policy> {
  const policy = await findNamed(server, given, {
    byName: (name) =>
      findIn(server, "GET /replication/policies", { query: { name } }, (it) => it.name === name),
    byId: (policy) => server.ask("GET /replication/policies/:policy", { params: { policy } }),
  });
  if (policy !== null) return policy;
  throw new CommandFailure(`replication policy ${given} not found; see sampan replication list`);
}

export async function findEndpoint(server: ServerClient, given: string): Promise<ApiRegistry> {
  const registry = await findNamed(server, given, {
    byName: (name) =>
      findIn(server, "GET /registries", { query: { name } }, (it) => it.name === name),
    byId: (registry) => server.ask("GET /registries/:registry", { params: { registry } }),
  });
  if (registry !== null) return registry;
  throw new CommandFailure(
    `registry endpoint ${given} not found; see sampan registry list, or add it with ` +
      "sampan registry create NAME ADDRESS",
  );
}

/** A name takes precedence over an ID. */
async function findNamed<Item>(
  server: ServerClient,
  given: string,
  find: { byName(name: string): Promise<Item | null>; byId(id: string): Promise<Answer<Item>> },
): Promise<Item | null> {
  const name = given.trim();
  const named = await find.byName(name);
  if (named !== null) return named;
  if (!/^\d{1,15}$/.test(name)) return null;
  const response = await find.byId(name);
  if (response.ok) return response.body;
  if (response.status === 404) return null;
  throw server.refused(response);
}
