// A replication policy, as it is stored.

/** `excludes` inverts a tag or label filter. As in Harbor, the other filters have no decoration. */
export type Decoration = "matches" | "excludes";

export type PolicyFilter =
  /** A pattern (base/core/selector.ts) for the source repository. */
  | { readonly type: "name"; readonly value: string }
  /** A pattern. An untagged artifact is matched as the empty tag. */
  | { readonly type: "tag"; readonly value: string; readonly decoration?: Decoration }
  /** Matches an artifact that has all of these labels. */
  | { readonly type: "label"; readonly value: readonly string[]; readonly decoration?: Decoration }
  /**
   * `image` selects container images and their indexes, `model` AI models, and `artifact` everything.
   * As in Harbor, `image` includes Ollama's models, which have the config type of an image.
   */
  | { readonly type: "resource"; readonly value: "image" | "model" | "artifact" };

export type PolicyTrigger =
  | { readonly type: "scheduled"; readonly cron: string }
  /** Only a push policy has events. `cron` has no effect here, and is stored for clients to read back. */
  | { readonly type: "manual" | "event_based"; readonly cron?: string };

export interface PolicyFields {
  readonly name: string;
  readonly description: string;
  /** `push` copies from this registry to the remote one, and `pull` the other way. */
  readonly direction: "push" | "pull";
  /** The ID of the remote registry. */
  readonly registryId: number;
  /** Empty to use the source's repository names. */
  readonly destNamespace: string;
  /** How many leading path components `destNamespace` replaces; -1 for all but the last. */
  readonly destNamespaceReplaceCount: number;
  readonly filters: readonly PolicyFilter[];
  /** The platforms to copy, such as `linux/arm/v7`. Absent or empty for all. */
  readonly platforms?: readonly string[];
  readonly trigger: PolicyTrigger;
  /** Replicates deletions. As in Harbor, only events do so. */
  readonly deletion: boolean;
  /** Replaces a tag that points to another digest at the destination. */
  readonly override: boolean;
  readonly enabled: boolean;
  /** The bandwidth limit of the policy in KiB/s; 0 or less for none. */
  readonly speed: number;
  readonly copyByChunk: boolean;
  /** Skips a manual or scheduled execution while another is in progress. */
  readonly singleActiveReplication: boolean;
}

export interface Policy extends PolicyFields {
  readonly id: number;
  readonly creator: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /** The start timestamp of the transaction that wrote the fields. */
  readonly changeTs: string;
  /** Absent if 0.2.0 created it, so that the destination may hold copies without a record. */
  readonly hasCopyRecords?: boolean;
}

export function hasEvents(policy: PolicyFields): boolean {
  return policy.direction === "push" && policy.trigger.type === "event_based";
}

export function followsEvents(policy: PolicyFields): boolean {
  return policy.enabled && hasEvents(policy);
}

export function replicatesDeletions(policy: PolicyFields): boolean {
  return policy.deletion && hasEvents(policy);
}
