// The eStargz copies of images, which Harbor leaves to its acceleration service (ADR 0047).

import type { XStatic } from "typebox/schema";

/** The copy of `TAG` is pulled as `TAG-esgz`. */
export const lazyTagSuffix = "-esgz";

export const lazyPullSchema = {
  type: "object",
  required: ["status"],
  properties: {
    /** `None`, `Pending`, `Running`, `Success`, `Error` or `Stopped`; `Copy` if the artifact is one. */
    status: { type: "string" },
    /** Why the latest attempt failed. If the status is `Pending`, another one follows. */
    error: { type: "string" },
    /** With `Success`: the copy's digest and size, and the names that pull it. */
    digest: { type: "string" },
    size: { type: "integer" },
    tags: { type: "array", items: { type: "string" } },
    /** With `Success`, if a layer is not pulled lazily, or a pushed tag has a name of the copy. */
    warning: { type: "string" },
    /** With `Copy`: the digest of the original. */
    original: { type: "string" },
  },
} as const;
export type ApiLazyPull = XStatic<typeof lazyPullSchema>;

/** What a request to convert or to remove has done. */
export const lazyPullBatchSchema = {
  type: "object",
  required: ["artifacts"],
  properties: {
    artifacts: {
      type: "array",
      items: {
        type: "object",
        required: ["repository", "digest", "outcome"],
        properties: {
          repository: { type: "string" },
          /** The digest of the original, and its first tag. */
          digest: { type: "string" },
          tag: { type: "string" },
          /** `queued`, `in-progress` or `converted`; after a removal, `removed` or `kept`. */
          outcome: { type: "string" },
          /** Why the copy is `kept`. */
          reason: { type: "string" },
        },
      },
    },
    /** Present if more artifacts follow. Repeat the request with this as `after`. */
    next: { type: "string" },
  },
} as const;
export type ApiLazyPullBatch = XStatic<typeof lazyPullBatchSchema>;
