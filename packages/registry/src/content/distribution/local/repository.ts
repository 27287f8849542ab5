// The local repository: the OCI client, connected to this registry's /v2/ handlers without a socket.
// Both ends are the code that serves any other push or pull, so the same rules apply.

import { type Env, err, errorCode, ok } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import type { Digest } from "@sampan/oci/model";
import { createRemote, type RemoteRepository } from "@sampan/oci/remote";
import { type Identity, readOnly } from "../../../access/index.ts";
import type { OpenLocalRepository } from "../../repositories/local-repository.ts";
import type { DistributionAuth, DistributionContext } from "../context.ts";
import { createDistribution, type Distribution } from "../distribution.ts";
import { forPushesOnly } from "../miss-handler.ts";
import { createLocalTransport } from "./transport.ts";

/** The URL appears only in error messages. It is never resolved, and there are no connections. */
const clientOptions = {
  registry: new URL("http://this-registry"),
  stallMs: 0,
  connectionsMax: 0,
  retriesMax: 3,
};

export function createLocalRepositories(
  env: Env,
  context: DistributionContext,
): OpenLocalRepository {
  return (name, actor) => {
    const http = createLocalTransport(distributionFor(context, actor), memoryBudget(env));
    const remote = createRemote(env, { credentials: null, http }, clientOptions);
    const repository = remote.repository(name);
    const deltas = context.deltas && repository.deltas;
    return reportingDamage(context, {
      ...repository,
      deltas: deltas && { ...deltas, isOffered: () => true },
    });
  };
}

/** The client verifies what it reads, so it notices damage that the handlers do not. */
function reportingDamage(
  { damage }: DistributionContext,
  repository: RemoteRepository,
): RemoteRepository {
  async function* watched(
    digest: Digest,
    stream: AsyncIterable<Uint8Array>,
  ): AsyncGenerator<Uint8Array> {
    try {
      yield* stream;
    } catch (error) {
      await damage.report(digest, errorCode(error) === "corrupt" ? "digest" : "size");
      throw error;
    }
  }
  return {
    ...repository,
    async getBlob(digest, options) {
      const blob = await repository.getBlob(digest, options);
      return blob.ok ? ok({ ...blob.value, stream: watched(digest, blob.value.stream) }) : blob;
    },
  };
}

/** The fields are listed so that an optional extension stays off unless it is named here. */
function distributionFor(context: DistributionContext, actor: string): Distribution {
  return createDistribution({
    env: context.env,
    store: context.store,
    blobs: context.blobs,
    sparseIndexes: context.sparseIndexes,
    isLocal: true,
    pool: context.pool,
    hashes: context.hashes,
    pieceHashing: context.pieceHashing,
    deltas: context.deltas,
    deltaUploads: context.deltaUploads,
    damage: context.damage,
    intake: context.intake,
    sessions: context.sessions,
    uploadBodies: context.uploadBodies,
    manifestBodies: context.manifestBodies,
    deletions: context.deletions,
    purges: context.purges,
    auth: authFor(context.auth, actor),
    pulls: { note: () => {} },
    pullPolicy: { check: () => null },
    blocks: context.blocks,
    checkPush: context.checkPush,
    findMissHandler: forPushesOnly(context.findMissHandler),
  });
}

/** Grants everything to `actor`, except writes in read-only mode. */
function authFor(auth: DistributionAuth | null, actor: string): DistributionAuth {
  const identity: Identity = { type: "token", name: actor, access: [] };
  // As for any client, there is no read-only mode if authentication is disabled.
  const configuration = () => auth?.configuration() ?? { read_only: false };
  return {
    async check(_caller, need) {
      const writes = need.type === "repository" && need.actions.some((action) => action !== "pull");
      return writes && (await configuration()).read_only ? err(readOnly) : ok(identity);
    },
    may: () => true,
    personOf: async () => identity,
    configuration,
  };
}
