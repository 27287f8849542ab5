// The Sampan-* headers of manifest requests (@sampan/oci, remote/tag-versions.ts).

import type { TrustedTime } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  causeHeader,
  copyOfHeader,
  parseReference,
  parseTagVersion,
  pushTimeHeader,
  type SeenPushes,
  seenPushesHeader,
  tagAgeMaxHeader,
  tagAgeMinHeader,
  tagOriginHeader,
  tagVersionAheadMsMax,
  tagVersionHeader,
} from "@sampan/oci/model";
import type { Cause } from "../../../base/index.ts";
import type { ManifestStat } from "../../manifests/manifests.ts";
import { agesOf, isOwnWrite } from "../../tags/tag-ages.core.ts";
import { readTombstoneVersion, seenPushesMax } from "../../tags/tag-versions.ts";
import type { DistributionContext } from "../context.ts";
import { failureReply, type Reply } from "../reply.ts";
import { type Call, headerOf } from "../request.ts";

/** Returns the version that a write carries, undefined if it has none, or the error response. */
export function carriedVersionOf(call: Call, nowMs: number): number | undefined | Reply {
  const text = headerOf(call.request, tagVersionHeader);
  if (text === null) return undefined;
  const version = parseTagVersion(text);
  if (version === null) return failureReply("tag-version-invalid");
  if (version <= nowMs + tagVersionAheadMsMax) return version;
  const seconds = Math.round((version - nowMs) / 1000);
  return failureReply("tag-version-invalid", {
    message:
      `the tag version is ${seconds} s ahead of this registry's clock, and the limit is ` +
      `${tagVersionAheadMsMax / 1000} s; check the clocks of both registries`,
  });
}

/**
 * Returns the push time that a write carries, undefined if it has none, or the error response. A time that
 * is too far ahead is ignored, because the artifact would stay the newest one until then.
 */
export function carriedPushTimeOf(call: Call, nowMs: number): number | undefined | Reply {
  const text = headerOf(call.request, pushTimeHeader);
  if (text === null) return undefined;
  const pushedMs = parseTagVersion(text);
  if (pushedMs !== null) return pushedMs <= nowMs + tagVersionAheadMsMax ? pushedMs : undefined;
  return failureReply("tag-version-invalid", {
    message: "the Sampan-Push-Time header must be a whole number of milliseconds since the epoch",
  });
}

/** Returns the age that a write carries, undefined if it has none, or the error response. */
export function carriedAgeOf(call: Call): number | undefined | Reply {
  const text = headerOf(call.request, tagAgeMinHeader);
  if (text === null) return undefined;
  const message = "the Sampan-Tag-Age-Min header must be a whole number of milliseconds";
  return parseTagVersion(text) ?? failureReply("tag-version-invalid", { message });
}

/** Returns the pushes that a deletion lists, undefined if it has no list, or the error response. */
export function carriedSeenOf(call: Call): SeenPushes | undefined | Reply {
  const times = headerOf(call.request, seenPushesHeader)?.split(",").map(parseTagVersion);
  if (times === undefined) return undefined;
  if (times.length <= seenPushesMax && times.every((ms) => ms !== null)) {
    return { pushesMs: times, isRelayed: true };
  }
  return failureReply("tag-version-invalid", {
    message: `the Sampan-Seen-Pushes header must list 1 to ${seenPushesMax} times in milliseconds`,
  });
}

/**
 * Returns the cause that a write states, or undefined for a user's write. A client cannot name an execution
 * of this registry. A version without a cause also means replication.
 */
export function carriedCauseOf(context: DistributionContext, call: Call): Cause | undefined {
  const text = headerOf(call.request, causeHeader);
  if (text === "import") return { type: "import" };
  const id = text?.match(/^replication (\d{1,15})$/)?.[1];
  if (id === undefined && headerOf(call.request, tagVersionHeader) === null) return undefined;
  return {
    type: "replication",
    ...(id !== undefined && { executionId: Number(id) }),
    ...(context.isLocal !== true && { isRemote: true }),
  };
}

/** Returns the names and values of the headers for a read that has asked for the version. */
export function versionHeadersOf(found: ManifestStat, clock: TrustedTime): string[] {
  const { pushedMs, tagVersion, lazyTag } = found;
  const time = pushedMs === undefined ? [] : [pushTimeHeader, String(pushedMs)];
  if (lazyTag !== undefined) return [...time, copyOfHeader, lazyTag.original];
  if (tagVersion === undefined) return time;
  const origin = isOwnWrite(found) ? "local" : "replicated";
  const headers = [...time, tagVersionHeader, String(tagVersion), tagOriginHeader, origin];
  const { ageMsMin, ageMsMax } = agesOf(found, clock);
  if (ageMsMin !== undefined) headers.push(tagAgeMinHeader, String(ageMsMin));
  if (ageMsMax !== undefined) headers.push(tagAgeMaxHeader, String(ageMsMax));
  return headers;
}

/** Returns the names and values of the headers for a 404. */
export async function tombstoneHeadersOf(
  reader: Reader,
  { request, repository, argument }: Call,
  nowMs: number,
): Promise<string[]> {
  if (request.method !== "HEAD" || headerOf(request, tagVersionHeader) === null) return [];
  const reference = parseReference(argument);
  if (!reference.ok || reference.value.type !== "tag") return [];
  const { tag } = reference.value;
  const version = await readTombstoneVersion(reader, { repository, tag }, nowMs);
  return version === null ? [] : [tagVersionHeader, String(version)];
}
