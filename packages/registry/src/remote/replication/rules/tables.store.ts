// The projects that follow sources, the last rules of those sources, and what each policy connects.

import type { Transaction } from "@sampan/kv/txn";
import {
  fields,
  json,
  listIds,
  project,
  strictestProjectPolicy,
  table,
  text,
  u32,
} from "../../../base/index.ts";
import { policyPart } from "../keys.store.ts";
import { type Settings, type Source, unknownSource } from "./rules.core.ts";

export interface Follower {
  /** An administrator has ended the following. The record keeps it from starting again. */
  readonly isStopped?: true;
  /** The account that may send rules without the permission to update the project. */
  readonly account?: string;
  /** The settings that the project had from this registry's defaults. No source lowers them. */
  readonly floor: Settings;
  /** A hash of each part of the rules as replication left it. A part that differs was changed here. */
  readonly applied: Settings;
  /** The parts that are known to have been changed here. */
  readonly own: readonly string[];
  /** The pull policies that stayed off after an upgrade, because they would deny the existing images. */
  readonly withheld?: readonly string[];
}

export const stopped: Follower = { isStopped: true, floor: {}, applied: {}, own: [] };

export const followers = table({
  prefix: ["replication", 6],
  key: u32,
  value: json<Follower>(),
  name: "the replicated rules of project",
  repair: () => stopped,
  deletedWith: { purgedProject: removeFollower },
});

async function removeFollower(
  transaction: Transaction,
  { id }: { readonly id: number },
): Promise<void> {
  if (!(await followers.has(transaction, id))) return;
  followers.delete(transaction, id);
  await removeSources(transaction, id);
}

export interface StoredSource extends Source {
  readonly through: string;
  /** When the source last sent these rules. Absent after a repair. */
  readonly confirmedMs?: number;
}

export const projectSources = table({
  prefix: ["replication", 7],
  key: fields({ projectId: u32, origin: text }),
  value: json<StoredSource>(),
  name: ({ projectId, origin }) => `the rules of the source ${origin} of project ${projectId}`,
  // The source may have been the strictest. It replaces these rules when it next sends its own.
  repair(_, { origin }) {
    const source = unknownSource(origin, origin, strictestProjectPolicy);
    return { ...source, rules: { ...source.rules, acceptsAny: false }, through: "a repair" };
  },
});

export async function removeSources(transaction: Transaction, projectId: number): Promise<void> {
  for (const id of await listIds(
    transaction,
    projectSources,
    projectSources.range({ projectId }),
  )) {
    projectSources.delete(transaction, id);
  }
}

export interface Link {
  /** A link counts only at its host and path, because the URL of a registry can be changed. */
  readonly host: string;
  /** Why the destination may serve what the source denies, or empty. */
  readonly problem: string;
  /**
   * Set while the destination would deny a reduced index. The policy may have sent such indexes until
   * this time, which is 0 if it has sent none.
   */
  readonly wholeSinceMs?: number;
}

/** The pairs of projects between which a policy has copied. */
export const policyLinks = table({
  ...policyPart(11, { source: project, destination: project }),
  value: json<Link>(),
  name: "the replicated project",
  repair: "delete",
});
