// How an agent divides its announcements: each blob goes to the supernode that owns it among those
// that the agent is connected to. Agents may be connected to different ones, so each tells its
// supernodes which division it uses. A supernode then knows exactly whose announcements it lacks.

import { rankByRendezvous } from "./rendezvous.ts";

/** The names under which an agent ranks one supernode and the others. */
export interface Division {
  readonly own: string;
  readonly others: readonly string[];
}

export function ownsBlob({ own, others }: Division, digest: string): boolean {
  return others.length === 0 || rankByRendezvous([own, ...others], digest)[0] === own;
}

/** Returns the agents that do not announce the blob to this supernode. */
export function announcingElsewhere<Agent>(
  groups: Iterable<{ readonly division: Division; readonly agents: Iterable<Agent> }>,
  digest: string,
): Agent[] {
  return [...groups].flatMap(({ division, agents }) =>
    ownsBlob(division, digest) ? [] : [...agents],
  );
}

/** How long an agent announces a blob to a supernode that has asked for it. */
export const askedForMs = 180_000;
