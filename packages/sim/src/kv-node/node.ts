// One process of a standalone node: PD and a store on one engine, like `sampan kv up` without
// sockets.

import type { Env } from "@sampan/env";
import type { ApiVersion } from "@sampan/kv/core";
import type { Engine } from "@sampan/kv/engine";
import { createPlacementDriver } from "@sampan/kv/pd";
import { keyspacepb, pdpb, tikvpb } from "@sampan/kv/proto";
import { type Route, routes } from "@sampan/kv/rpc";
import { createStore, type SplitLimits } from "@sampan/kv/store";
import {
  type Check,
  withoutSync,
  withoutTimeBound,
  withReadsApart,
  withRewrites,
} from "./without.ts";

export interface Node {
  readonly routes: readonly Route[];
  /** Call this before closing the engine. */
  stop(): Promise<void>;
}

export interface NodeOptions {
  readonly apiVersion: ApiVersion;
  /** The safeguard that is disabled, or null. */
  readonly without: Check | null;
  /** The limits for automatic region splits, or null to disable them. */
  readonly splitLimits: SplitLimits | null;
  readonly inMemoryPessimisticLocks: boolean;
}

export async function openNode(
  env: Env,
  disk: Engine,
  { apiVersion, without, splitLimits, inMemoryPessimisticLocks }: NodeOptions,
): Promise<Node> {
  const engine = engineWithout(disk, without);
  const placement = await createPlacementDriver(env, { engine, clientUrls: ["http://pd:2379"] });
  const limits = splitLimits === null ? {} : { splitLimits };
  const options = { apiVersion, inMemoryPessimisticLocks, ...limits };
  const openStore = () => createStore(env, { engine, placement }, options);
  const store = await openStore();
  const address = { address: "store:20160", statusAddress: "", labels: {} };
  await placement.register({ id: store.id, ...address });
  placement.attach(store.id, store);
  const stopping = new AbortController();
  const running = store.run(stopping.signal);
  let tikv = routes(tikvpb.Tikv, store.tikv);
  if (without === "read-times") {
    tikv = withReadsApart(tikv, routes(tikvpb.Tikv, (await openStore()).tikv));
  } else if (without !== null) tikv = withRewrites(tikv, without);
  const { PD, Keyspace } = placement.handlers;
  return {
    routes: [...routes(pdpb.PD, PD), ...routes(keyspacepb.Keyspace, Keyspace), ...tikv],
    stop: async () => {
      await store.resign();
      stopping.abort();
      await running;
      await placement.close();
    },
  };
}

function engineWithout(disk: Engine, without: Check | null): Engine {
  if (without === "sync") return withoutSync(disk);
  return without === "time-bound" ? withoutTimeBound(disk) : disk;
}
