// Keys of pull counts and pull times. The layout of all keys is in meta/keys.ts. These follow
// `featurePrefix("pulls", kind)` (counters.store.ts):
//
//   1  instance:text   a running process, which may have pulls in memory
//   2                  the number of the last request to write those pulls
//   3                  the time up to which pulls may have been lost

import type { Key, Range } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { digestSegment, textSegment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, keyPrefixes, under } from "../../meta/keys.ts";

const counterPrefix = featurePrefix("pulls", 1);

export const counterKey = (instance: string): Key => bytes(counterPrefix + textSegment(instance));
export const countersRange = (): Range => under(counterPrefix);
export const flushRequestKey = (): Key => bytes(featurePrefix("pulls", 2));
export const pullLossKey = (): Key => bytes(featurePrefix("pulls", 3));

export function repositoryPullsKey(repository: RepositoryName): Key {
  return bytes(keyPrefixes.repositoryPulls + textSegment(repository));
}

export function manifestPullKey(repository: RepositoryName, digest: Digest): Key {
  return bytes(keyPrefixes.manifestPull + textSegment(repository) + digestSegment(digest));
}
