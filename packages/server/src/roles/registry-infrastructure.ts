// Gives a registry what it needs to show and to operate the supernodes and the metadata store, and to
// accept its reporter.

import { ok } from "@sampan/env";
import type { NodeEnv } from "@sampan/env/node";
import { createSwarmKeys, type RequestOutcomes } from "@sampan/registry";
import type { Address, Config } from "../config/config.ts";
import { followOptionalToken, followToken } from "../config/secret-file.ts";
import { createRegistryHistory } from "../history/registry-history.ts";
import { createKvSource } from "../storage/kv-source.ts";
import type { Records } from "../storage/records.ts";
import { ownNamesHere } from "../supernode/own-names.ts";
import { createP2pSource } from "../supernode/p2p-source.ts";
import { createPreheatSwarm, registryName } from "../supernode/preheat-swarm.ts";
import { createRollOutSource } from "../supernode/roll-out-source.ts";
import type { RunningSupernode } from "../supernode/running-supernode.ts";

interface InfrastructureDeps {
  readonly records: Records;
  readonly outcomes: RequestOutcomes;
  /** The bound address of the registry's port. */
  readonly listen: Address;
  /** Returns null while no supernode runs in this process. */
  readonly supernode: () => RunningSupernode | null;
}

export async function linkInfrastructure(
  env: NodeEnv,
  { config, version }: { readonly config: Config; readonly version: string },
  { records, outcomes, listen, supernode }: InfrastructureDeps,
) {
  const urls = config.supernodeUrls;
  const token = urls.length === 0 ? ok(null) : await followToken(env, config, "preheatToken");
  if (!token.ok) return token;
  const control = await followOptionalToken(env, config, "controlToken");
  if (!control.ok) return control;
  const remote = token.value && { urls, readToken: token.value, readControlToken: control.value };
  const reporter = await followOptionalToken(env, config, "reporterToken");
  if (!reporter.ok) return reporter;

  const history = createRegistryHistory(env, {
    records,
    outcomes,
    swarm: () => supernode()?.history,
  });
  let ownNames: ReadonlySet<string> | undefined;
  const infrastructure = {
    version,
    history: history.sources,
    isOwnName(name: string): boolean {
      ownNames ??= ownNamesHere(config, listen);
      return ownNames.has(name);
    },
    ...(remote && { remoteSupernodes: remote }),
    rollOuts: createRollOutSource(supernode),
    p2p: createP2pSource(supernode),
    kv: createKvSource(records),
    ...(records.clusterSources && { store: records.clusterSources.store }),
  };
  return ok({
    history,
    infrastructure,
    readReporterToken: reporter.value,
    swarmKeys: createSwarmKeys(env, infrastructure),
    swarm: createPreheatSwarm(config, () => {
      const builtIn = supernode();
      return builtIn && { preheater: builtIn.preheat, listen };
    }),
    jobPorts: {
      remote,
      builtIn: () => supernode()?.jobPort ?? null,
      builtInFeed: () => supernode()?.running ?? null,
      registryName: () => registryName(config, listen),
    },
  });
}
