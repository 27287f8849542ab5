// Finds the policies and registry endpoints that `sampan replication` is given by name or ID.

import type { ApiRegistry, ApiReplicationPolicy } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { findIn } from "../client/lists.ts";
import { api, withQuery } from "../client/paths.ts";
import type { ServerClient } from "../client/server-client.ts";

export const policyWord = { "<POLICY>": "the name or ID of the policy" } as const;

interface Named {
  readonly id: number;
  readonly name: string;
}

/** Harbor omits fields that are empty, so only the ID and the name are certain. */
export type Policy = Partial<ApiReplicationPolicy> & Named;

export async function findPolicy(server: ServerClient, given: string): Promise<Policy> {
  const policy = await findNamed<Policy>(server, api`/replication/policies`, given);
  if (policy !== null) return policy;
  throw new CommandFailure(`replication policy ${given} not found; see sampan replication list`);
}

export async function findEndpoint(server: ServerClient, given: string): Promise<ApiRegistry> {
  const registry = await findNamed<ApiRegistry>(server, api`/registries`, given);
  if (registry !== null) return registry;
  throw new CommandFailure(
    `registry endpoint ${given} not found; see sampan registry list, or add it with ` +
      "sampan registry create NAME ADDRESS",
  );
}

/** A name takes precedence over an ID. */
async function findNamed<Item extends Named>(
  server: ServerClient,
  path: string,
  given: string,
): Promise<Item | null> {
  const name = given.trim();
  const named = await findIn<Item>(server, withQuery(path, { name }), (item) => item.name === name);
  if (named !== null) return named as Item;
  if (!/^\d{1,15}$/.test(name)) return null;
  const response = await server.ask("GET", `${path}/${name}`);
  if (response.status === 200) return response.body as Item;
  if (response.status === 404) return null;
  throw server.refused(response);
}
