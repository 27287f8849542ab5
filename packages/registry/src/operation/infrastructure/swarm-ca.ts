// Lists and rotates the swarm's CA through the supernodes, which store it.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { SwarmKeys } from "../../access/index.ts";
import type { ApiKey, ApiSwarmCa } from "../../base/index.ts";
import { createP2pReader } from "./p2p-network.ts";
import type { Infrastructure } from "./sources.ts";

export function createSwarmKeys(env: Env, sources: Infrastructure): SwarmKeys {
  // A cached report could be from before a rotation, so each call has its own reader.
  const read = async () => (await createP2pReader(env, sources)()).status.supernodes ?? [];
  return {
    list: async () => keysOf((await read()).flatMap(({ status }) => status?.ca ?? [])),
    async rotate({ revoke }) {
      const supernodes = await read();
      const unable = supernodes.find(({ status }) => status?.ca === undefined);
      const able = supernodes.filter(({ status }) => status?.ca !== undefined);
      // After a leak, it is better to revoke on some supernodes than on none.
      if (unable !== undefined && (!revoke || able.length === 0)) {
        return err(
          `the supernode ${unable.url} is not ready: ${unable.error ?? "it needs an upgrade"}`,
        );
      }
      if (able.length === 0)
        return err("this registry has no supernode: name one with --supernode-urls");
      // A supernode passes the keys on to those that it knows. One with other keys is another cluster's.
      const reached = new Set<string>();
      const ids = new Set<string | undefined>();
      for (const { url, status } of able) {
        if (status === undefined || reached.has(status.address) || ids.has(status.ca?.id)) continue;
        const alike = able.filter((each) => each.status?.ca?.id === status.ca?.id);
        if (!revoke && status.other_supernodes.length < alike.length - 1) {
          return err(
            `the supernode ${status.address} has not found all others yet: check --supernodes`,
          );
        }
        const started = await rotateAt(env, sources, url, revoke);
        if (!started.ok) return started;
        ids.add(status.ca?.id);
        for (const address of status.other_supernodes) reached.add(address);
      }
      const missed =
        revoke && (await read()).find(({ status }) => !status?.ca || ids.has(status.ca.id));
      if (!missed) return ok(null);
      const next = "copy the key files from the `cluster` directory of another supernode to it";
      return err(`the CA is revoked, but the supernode ${missed.url} may still use it: ${next}`);
    },
  };
}

async function rotateAt(
  env: Env,
  { p2p, remoteSupernodes: remote }: Infrastructure,
  url: string | undefined,
  revoke: boolean,
): Promise<Result<null, string>> {
  if (url === undefined || remote === undefined) {
    return (await p2p.rotateCa?.(revoke)) ?? err("the built-in supernode cannot rotate its CA");
  }
  const { rotateRemoteCa } = await import("./remote-supernode.ts");
  return await rotateRemoteCa(env, url, await remote.readToken(), revoke);
}

/** Lists each CA once, in the state that it has on the slowest supernode. */
function keysOf(reports: readonly ApiSwarmCa[]): ApiKey[] {
  const kind = "swarm-ca";
  const keys = new Map<string, ApiKey>();
  for (const stage of ["done", "active", "announced"]) {
    for (const { id, old_id: oldId, creation_time: time } of reports.filter(
      (ca) => ca.stage === stage,
    )) {
      const waits = new Set(reports.flatMap((ca) => (ca.id === id ? ca.waiting_for : [])));
      const isPending = stage === "announced";
      keys.set(id, {
        kind,
        id,
        state: isPending ? "pending" : "active",
        ...(time === undefined ? {} : { creation_time: time }),
        ...(waits.size === 0 ? {} : { waiting_for: [...waits].join("; ") }),
      });
      if (oldId !== undefined)
        keys.set(oldId, { kind, id: oldId, state: isPending ? "active" : "retiring" });
    }
  }
  return [...keys.values()];
}
