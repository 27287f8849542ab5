// PD's resource manager service. Token buckets and consumption are in memory, per PD leader.

import type { Clock } from "@sampan/env";
import type { Draft } from "../../proto/codec.ts";
import type {
  ResourceGroup,
  ResourceManager,
  TokenBucketRequest,
  TokenBucketResponse,
  TokenBucketsRequest,
} from "../../proto/resource-manager.ts";
import type { Handlers } from "../../rpc/handlers.ts";
import { isKeyspaceId } from "../keyspaces.ts";
import { notFound, type ResourceGroups } from "./resource-groups.ts";
import { TokenBucket } from "./token-bucket.ts";

/** For a client that names no period. */
const periodMsDefault = 5_000;
const periodMsMax = 60_000;
const sharedGroups =
  "cannot change a resource group for one keyspace, because all share the groups: omit keyspace_id";

interface Usage {
  readonly bucket: TokenBucket;
  /** The request units consumed by reads and by writes. */
  readonly consumed: { rru: number; wru: number };
}

export function resourceHandlers(
  clock: Clock,
  groups: ResourceGroups,
): Handlers<typeof ResourceManager.methods> {
  const usages = new Map<string, Usage>();
  const shown = (group: ResourceGroup, withRuStats: boolean): Draft<ResourceGroup> =>
    withRuStats ? { ...group, ruStats: usages.get(group.name)?.consumed ?? {} } : group;
  const outcome = (message: string | null) =>
    message === null ? { body: "Success!" } : { error: { message } };
  const put = async (group: ResourceGroup | null, mustExist: boolean) => {
    if (group === null) return outcome("the request has no group");
    if (isKeyspaceId(group.keyspaceId?.value)) return outcome(sharedGroups);
    return outcome(await groups.put(group, { mustExist }));
  };

  /** Returns null for a group that was deleted, or for a report that asks for nothing. */
  function acquire(
    request: TokenBucketRequest,
    { clientUniqueId: client, targetRequestPeriodMs }: TokenBucketsRequest,
  ): Draft<TokenBucketResponse> | null {
    const { consumptionSinceLastRequest: used, resourceGroupName, ruItems } = request;
    const settings = groups.byName(resourceGroupName)?.ruSettings?.ru?.settings;
    if (!settings) return null;
    const usage = usages.get(resourceGroupName) ?? {
      bucket: new TokenBucket(),
      consumed: { rru: 0, wru: 0 },
    };
    usages.set(resourceGroupName, usage);
    usage.consumed.rru += amountOf(used?.rru);
    usage.consumed.wru += amountOf(used?.wru);
    if (request.isBackground) return null;
    const limit = { fillRate: Number(settings.fillRate), burstLimit: Number(settings.burstLimit) };
    const periodMs = Math.min(Number(targetRequestPeriodMs) || periodMsDefault, periodMsMax);
    const grantedRuTokens = (ruItems?.requestRu ?? []).map(({ type, value }) => {
      const demand = { client, periodMs, tokens: amountOf(value) };
      const { tokens, trickleMs } = usage.bucket.take(limit, demand, clock.monotonic());
      // Without a fill rate, the client has only the tokens that it is granted.
      const grantedTokens = { settings: { burstLimit: settings.burstLimit }, tokens };
      return { type, grantedTokens, trickleTimeMs: BigInt(trickleMs) };
    });
    return { resourceGroupName, grantedRuTokens };
  }

  return {
    ListResourceGroups: ({ withRuStats }) => ({
      groups: groups.all().map((group) => shown(group, withRuStats)),
    }),
    GetResourceGroup: ({ resourceGroupName, withRuStats }) => {
      const group = groups.byName(resourceGroupName);
      if (group === null) return { error: { message: notFound(resourceGroupName) } };
      return { group: shown(group, withRuStats) };
    },
    AddResourceGroup: ({ group }) => put(group, false),
    ModifyResourceGroup: ({ group }) => put(group, true),
    DeleteResourceGroup: async ({ keyspaceId, resourceGroupName }) => {
      if (isKeyspaceId(keyspaceId?.value)) return outcome(sharedGroups);
      const refusal = await groups.delete(resourceGroupName);
      if (refusal === null) usages.delete(resourceGroupName);
      return outcome(refusal);
    },
    async *AcquireTokenBuckets(frames) {
      for await (const frame of frames) {
        yield { responses: frame.requests.flatMap((request) => acquire(request, frame) ?? []) };
      }
    },
  };
}

/** A negative or non-finite amount would corrupt the bucket for all clients. */
function amountOf(value = 0): number {
  return value > 0 ? Math.min(value, Number.MAX_SAFE_INTEGER) : 0;
}
