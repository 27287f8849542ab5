// A /v2/ response as plain data. The HTTP edge writes the headers unchanged and chooses how to send
// the body; nothing here touches a socket. Hot path.

import {
  type DistributionError,
  distributionErrors,
  errorBody,
  type RepositoryName,
  type Tag,
} from "@sampan/oci/model";
import { type BlobBody, projectOf } from "../../base/index.ts";
import type { ProjectUnknown } from "../project-admission.ts";
import { describeExcess, type QuotaExcess } from "../quotas/quota.core.ts";

export interface Reply {
  readonly status: number;
  /** Name, value, name, value …; Content-Length is always among them where a body may be. */
  readonly headers: readonly string[];
  /** The HTTP edge omits it in a response to HEAD. */
  readonly body: BlobBody | null;
  /** Appended to the status line of a response to HEAD, which has no body to explain an error. */
  readonly reason?: string;
  /** The error behind a server error, for administrators. It is never sent. */
  readonly cause?: string;
  /** A proxy cache lacks the content, and its upstream is down or has refused the request. */
  readonly upstreamFailure?: "outage" | "refusal" | undefined;
}

/**
 * Headers on every response. Docker uses the first to detect a version 2 registry. The second keeps
 * browsers from rendering pushed content as a page.
 */
const everywhere = [
  "Docker-Distribution-Api-Version",
  "registry/2.0",
  "X-Content-Type-Options",
  "nosniff",
] as const;
const noBody = ["Content-Length", "0"] as const;

/** The `Retry-After` for a request that was rejected temporarily. */
const retryAfterS = 1;
/** A full disk needs an operator, so clients should wait longer. */
const diskFullRetryAfterS = 60;

export function emptyReply(status: number, headers: readonly string[] = []): Reply {
  return { status, headers: [...headers, ...noBody, ...everywhere], body: null };
}

/** A response that never has a body, and so no `Content-Length` (204, 304). */
export function bareReply(status: number, headers: readonly string[]): Reply {
  return { status, headers: [...headers, ...everywhere], body: null };
}

/** `name` is in lower case. */
export function replyHeader({ headers }: Reply, name: string): string | null {
  const index = headers.findIndex((text, at) => at % 2 === 0 && text.toLowerCase() === name);
  return index === -1 ? null : (headers[index + 1] ?? null);
}

export interface Content {
  readonly type: string;
  /** Bytes of the body. */
  readonly bytes: number;
  readonly body: BlobBody | null;
}

export function contentReply(status: number, content: Content, headers: readonly string[]): Reply {
  return {
    status,
    headers: [
      "Content-Type",
      content.type,
      "Content-Length",
      String(content.bytes),
      ...headers,
      ...everywhere,
    ],
    body: content.body,
  };
}

export function jsonReply(
  status: number,
  text: string,
  headers: readonly string[] = [],
  type = "application/json; charset=utf-8",
): Reply {
  const bytes = Buffer.from(text);
  const content = { type, bytes: bytes.byteLength, body: { type: "bytes", bytes } } as const;
  return contentReply(status, content, headers);
}

export interface FailureOptions {
  /** Replaces the error's default message. */
  readonly message?: string;
  readonly detail?: unknown;
  readonly headers?: readonly string[];
}

export function failureReply(error: DistributionError, options: FailureOptions = {}): Reply {
  const { status } = distributionErrors[error];
  return jsonReply(status, errorBody(error, options), options.headers);
}

/**
 * The error for a push to an unknown project, for a caller who is allowed to learn that. The hint
 * is in the message, because podman, skopeo and docker do not show the detail.
 */
export function projectUnknownReply(repository: RepositoryName, why?: ProjectUnknown): Reply {
  const project = projectOf(repository);
  if (why?.isBeingDeleted) {
    const message = `cannot push to ${repository}: project ${project} is being deleted`;
    return failureReply("name-unknown", { message, detail: { name: repository } });
  }
  const message =
    project === null
      ? `${repository} has no project: images are named PROJECT/NAME, such as ` +
        `library/${repository}; to create a project, run: sampan project create NAME`
      : `project ${project} not found (images are named PROJECT/NAME); to create it, run: ` +
        `sampan project create ${project}`;
  return failureReply("name-unknown", { message, detail: { name: repository } });
}

/** Uses Harbor's status and error code, which its clients check. */
export function quotaExceededReply(excess: QuotaExcess, advice = ""): Reply {
  const { addedBytes, usedBytes, hardBytes } = excess;
  const detail = { added: addedBytes, used: usedBytes, limit: hardBytes };
  return failureReply("denied", { message: describeExcess(excess) + advice, detail });
}

export function tagImmutableReply(repository: RepositoryName, tag: Tag): Reply {
  const message = `the tag ${repository}:${tag} is configured as immutable, cannot be deleted or moved`;
  return failureReply("tag-immutable", { message, detail: { tag } });
}

/**
 * The store is busy or the outcome is unknown. Nothing was lost, and the request can be retried.
 */
export function tryAgainReply(message: string): Reply {
  return failureReply("unavailable", { message, headers: ["Retry-After", String(retryAfterS)] });
}

export function storageUnavailableReply(): Reply {
  return tryAgainReply("the registry's storage is busy or unreachable; try again");
}

export function diskFullReply(): Reply {
  const headers = ["Retry-After", String(diskFullRetryAfterS)];
  const message =
    "no space is left in the registry's storage; an administrator can enlarge the disk, " +
    "or delete artifacts and purge a recycle bin with `sampan trash purge PROJECT`";
  return failureReply("unavailable", { message, headers });
}

export function tooBusyReply(message: string): Reply {
  const headers = ["Retry-After", String(retryAfterS)];
  return failureReply("too-many-requests", { message, headers });
}
