// Tag versions order the writes to one tag across Sampan registries that replicate to each other. They
// extend the distribution specification with headers that other registries ignore.
//
// The state of a tag is a version and a digest, or a version alone after a deletion (a tombstone). The
// higher version wins. At equal versions the higher digest wins, and any digest wins over a tombstone.
//
// A write without the header is a user's write. It always applies, and its version is the registry's
// time in milliseconds, or the stored version plus one if that is higher. Pushing the digest that the
// tag already has is not a write, except for the first time after the store has lost commits.
// A user's deletion gets the stored version plus one, so it supersedes
// only the write that it deleted, and never a later one at another site.
//
//   HEAD, GET of a tag    `Sampan-Tag-Version: ?` asks for the version in the same response header.
//                         A HEAD's 404 has the version of the tag's tombstone, unless a wrong clock may have
//                         written it. So a client that may pull can learn that a tag has existed.
//   PUT of a tag          With `Sampan-Tag-Version: N`, a newer state is stored with version N. If the
//                         tag has this digest, only its version rises, if at all. Otherwise: 412.
//   DELETE of a tag       With N, a newer tombstone is stored with version N, even if the tag does not
//                         exist. If the tag is newer: 412. If its tombstone is as new: 404.
//   DELETE of a digest    With any N, it is deleted unless a tag or an index references it: then 412.
//
// These 412 responses have the code TAG_SUPERSEDED and change nothing. A version that is malformed or
// more than `tagVersionAheadMsMax` ahead of the registry's clock gets 400 TAG_VERSION_INVALID.
// Permissions, quotas and immutability apply as without the header.
//
// The response to `Sampan-Tag-Version: ?` has two more headers:
//
//   Sampan-Tag-Origin     `local` if a user of that registry wrote the tag, and otherwise `replicated`.
//   Sampan-Push-Time      When the tag or digest was pushed, in milliseconds since the epoch. A PUT with
//                         this header, or else with a version, is stored with that push time, so a
//                         replica lists and retains artifacts in the order of its source. Only an account
//                         that may delete in the repository moves a stored time back.
//
// Two more bound the milliseconds since the tag's write where that is known:
//
//   Sampan-Tag-Age-Min    A PUT carries it on, so it stays a lower bound at every site.
//   Sampan-Tag-Age-Max    Only for the push of a user of that registry.
//
// If the clocks disagree, a user's push that is surely younger wins whatever the versions. Its registry
// answers the other's PUT with 412 and raises its own version above it, and overrides a target that has the
// other. Only the younger of two writes can do so, so they never take turns.
//
// A version does not show what the author of a deletion had seen, so a DELETE of a tag lists the times of
// those pushes in `Sampan-Seen-Pushes`, and the tombstone keeps them for the next site. If the tag is any
// other push by a user of that registry: 412.
//
// If the name is `TAG-esgz` and no stored tag, that response has no version. It has `Sampan-Copy-Of`, with
// the digest of the image whose eStargz copy it is (distribution/conversion.ts).
//
// The deletion of an image leaves tombstones for its accessory tags, which look like deliberate ones once the
// image is back. So a PUT that counts on those tags has `Sampan-If-Stored: true`. If the
// repository no longer has the manifest, it gets MANIFEST_BLOB_UNKNOWN and changes nothing. A copy restores
// those tags before the image, unless a HEAD has shown that the image's own tag will be refused. If it is
// refused all the same, as by a quota, they stay without their image, which does less harm than an
// image without its signature.
//
// A PUT with `Sampan-Stored-Digest: DIGEST` has no body, and pushes the manifest that the repository has
// under that digest. So a replicator can raise the version of a tag whose manifest a pull policy denies it.
//
// A PUT or DELETE may have `Sampan-Cause: import`, or `Sampan-Cause: replication N` with the ID of the
// sender's execution. It only labels the change in the tag's history and in the recycle bin.
//
// Sites converge if every replicator follows these rules:
// 1. Read the digest and the version together, and send that pair.
// 2. Skip a target that has the digest only if it reports no version or one that is at least as high.
// 3. Treat `isSuperseded` as done. To override the target, send no version.
// 4. Send a tombstone even if the target lacks the tag, and delete tags before their manifest.
// 5. Replicate a tag after the event `tag.version-raised` too. It reports a change of the version alone.
// 6. To spare a tag from a newer tombstone, raise the tag to the tombstone's version.
// 7. If a version is in the future, go by the push times (the registry's wrong-clocks.core.ts). A tombstone
//    that is more than `tagVersionAheadMsMax` ahead refuses no push. Nor does one that the target stored in
//    what is now its future, if the sender's clock is not ahead of the target's.
// Every change raises a tag's state or lowers its push time, and a write that changes nothing emits no
// event, so there is no loop.

import { type Digest, distributionErrors } from "../model/index.ts";
import type { RemoteFailure } from "./requests/failure.ts";

/** What a Sampan registry reports about a reference. */
export interface WriteState {
  /** Set only for a tag. */
  readonly tagVersion?: number;
  readonly tagOrigin?: "local" | "replicated";
  readonly pushedMs?: number;
  readonly ageMsMin?: number | undefined;
  readonly ageMsMax?: number | undefined;
  /** Set if the name stands for the eStargz copy of this manifest, and is no stored tag. */
  readonly copyOf?: Digest;
}

export interface TagWriteOptions {
  /** The version that the tag, or its tombstone, has at the source. */
  readonly tagVersion?: number | undefined;
  /** When the tag or digest was pushed at the source. */
  readonly pushedMs?: number | undefined;
  /** How long ago the tag was written, at least. */
  readonly ageMsMin?: number | undefined;
  /** The times of the pushes that the author of a deletion had seen. */
  readonly seenPushesMs?: readonly number[] | undefined;
  /** If true, the push fails unless the repository already has the manifest. */
  readonly ifStored?: boolean | undefined;
  /** Makes a remote Sampan push the manifest that it has under this digest. The content must be empty. */
  readonly storedDigest?: Digest | undefined;
  /** The value of the `Sampan-Cause` header. */
  readonly cause?: string | undefined;
}

/** Returns true if the target refused a write because its own state of the tag is newer. */
export function isSuperseded(failure: Pick<RemoteFailure, "errors">): boolean {
  return failure.errors.some(({ code }) => code === distributionErrors["tag-superseded"].code);
}

/** Returns true if a Sampan has refused a replicated deletion because a node runs the image. */
export function isRunning(failure: Pick<RemoteFailure, "errors">): boolean {
  return failure.errors.some(({ detail }) => Object(detail).running === true);
}
