// Keys of pull counts and pull times. The layout of all keys is in meta/keys.ts. These follow
// `featurePrefix("pulls", kind)` (counters.store.ts, caches.store.ts):
//
//   1  instance:text   a running process, which may have pulls in memory
//   2                  the number of the last request to write those pulls
//   3                  the time up to which pulls may have been lost
//   4                  the times of the losses before the last crash
//   5                  the last pull of each cache
//   6  repository:text the last pull of each cache from that repository
//   7                  the last pulls of the caches that each cache has lost

import type { Key, Range } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { digestSegment, textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, keyPrefixes, under } from "../../meta/keys.ts";

const counterPrefix = featurePrefix("pulls", 1);
export const earlierLossesPrefix: string = featurePrefix("pulls", 4);

export const counterKey = (instance: string): Key => bytes(counterPrefix + textSegment(instance));
export const countersRange = (): Range => under(counterPrefix);
export const flushRequestKey = (): Key => bytes(featurePrefix("pulls", 2));
export const pullLossKey = (): Key => bytes(featurePrefix("pulls", 3));
export const earlierLossesKey = (): Key => bytes(earlierLossesPrefix);
export const allCachesKey = (): Key => bytes(featurePrefix("pulls", 5));
export const lostCachesKey = (): Key => bytes(featurePrefix("pulls", 7));

export function repositoryCachesKey(repository: RepositoryName): Key {
  return bytes(featurePrefix("pulls", 6) + textSegment(repository));
}

export function repositoryPullsKey(repository: RepositoryName): Key {
  return bytes(keyPrefixes.repositoryPulls + textSegment(repository));
}

export function manifestPullKey(repository: RepositoryName, digest: Digest): Key {
  return bytes(keyPrefixes.manifestPull + textSegment(repository) + digestSegment(digest));
}
