// Starts the supernode of `sampan up`, in the registry's process. If it has no configured port and
// cannot start, the registry runs without it.

import { err, errorMessage, ok, type Result } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { NodeEnv } from "@sampan/env/node";
import { createRegistrySource, type LoginGrants, withLoginVerdicts } from "@sampan/p2p/source";
import type { Registry } from "@sampan/registry";
import type { BlobStore } from "@sampan/registry/blobs";
import { Closers } from "../closers.ts";
import { type Address, type Config, localUrl, schemeOf } from "../config/config.ts";
import type { Records } from "../storage/records.ts";
import { listenAddress } from "./addresses.ts";
import { openSupernode, type SupernodeStores } from "./open-supernode.ts";
import { createOwnPieces, createOwnSource } from "./own-blobs.ts";
import { ownNamesHere } from "./own-names.ts";
import type { RunningSupernode } from "./running-supernode.ts";

export interface ColocatedDeps {
  readonly config: Config;
  readonly version: string;
  readonly local: Records;
  readonly blobs: BlobStore;
  readonly registry: Pick<Registry, "epoch" | "pieceLists">;
  /** The registry's bound address. */
  readonly listen: Address;
}

/** Limits for requests to the registry in the same process. */
const ownStallMs = 15_000;
const ownConnectionsMax = 256;
/** The registry is reminded this often that agents are connected. */
const remindMs = 60_000;

/** Returns null if the supernode is off or was skipped. The error is one line for the operator. */
export async function openColocatedSupernode(
  env: NodeEnv,
  parts: ColocatedDeps,
  closers: Closers,
): Promise<Result<RunningSupernode | null, string>> {
  const { config, listen, local } = parts;
  if (config.supernodeListen === null) return ok(null);
  const isAuto = config.supernodeListen === "auto" && config.preheatListen === null;
  const own = new Closers(env.log);
  const { directory } = local;
  const expectPulls = (): void => {
    // The supernode reads a remote blob store like any other registry, and hashes what arrives.
    if (parts.blobs.isRemote !== true) parts.registry.pieceLists.expectPulls();
  };
  try {
    const supernode = await openSupernode(
      env,
      {
        config,
        directory,
        version: parts.version,
        listen: listenAddress(config, listen),
        compose: (outside, grants) => withOwnBlobs(env, { parts, outside, grants }, own),
        onAgent: expectPulls,
      },
      own,
    );
    closers.add("supernode", () => own.close());
    const remind = async (signal: AbortSignal): Promise<void> => {
      while (await sleepUnlessAborted(env.clock, remindMs, signal)) {
        if (supernode.nodes().length > 0) expectPulls();
      }
    };
    const run = async (signal: AbortSignal): Promise<void> => {
      await Promise.all([supernode.run(signal), remind(signal)]);
    };
    return ok({ ...supernode, run });
  } catch (error) {
    await own.close();
    const what = `cannot start the supernode: ${errorMessage(error)}`;
    if (!isAuto) return err(what);
    env.log.warn(what);
    return ok(null);
  }
}

function withOwnBlobs(
  env: NodeEnv,
  {
    grants,
    outside,
    parts,
  }: {
    readonly outside: SupernodeStores;
    readonly parts: ColocatedDeps;
    readonly grants: LoginGrants;
  },
  closers: Closers,
): SupernodeStores {
  const { blobs, config, listen, local } = parts;
  const names = ownNamesHere(config, listen);
  const own = createRegistrySource(env, {
    registries: null,
    plainHttp: [],
    stallMs: ownStallMs,
    isPatient: true,
    connectionsMax: ownConnectionsMax,
    at: new URL(localUrl(listen, schemeOf(config))),
    // The connection goes to this process's own port, whose certificate is for other host names.
    insecure: true,
  });
  closers.add("connections to the registry", async () => own.close());
  const deps = {
    store: local.store,
    blobs,
    lists: parts.registry.pieceLists,
    own: withLoginVerdicts(env.clock, own, grants),
    others: outside.source,
    pieces: outside.pieces,
    isOwn: (registry: string) => names.has(registry.toLowerCase()),
  };
  const epochOf = (registry: string) => (deps.isOwn(registry) ? parts.registry.epoch() : null);
  return {
    source: { ...createOwnSource(deps), epochOf },
    pieces: createOwnPieces(env, deps),
    readOwnDelta: async (wanted, request, signal) =>
      (deps.isOwn(wanted.registry) && (await own.readDelta?.(wanted, request, signal))) || null,
  };
}
