// Maps Azure's error codes and network errors to the blob store's error codes. No message repeats a
// response's body, because that may quote the request's signature.

import { errorCode, errorMessage, IoError } from "@sampan/env";
import { AzureFailure, type AzureFailureKind } from "../objects/failure.ts";
import type { HttpResponse } from "../remote/index.ts";

const archived =
  "the blob is in the archive tier; rehydrate it, and exclude the prefix from lifecycle rules";
const immutable =
  "an immutability policy or a legal hold protects the blob; use a container without one";
const network = "check the key or the SAS, and the account's firewall";

/** What each of Azure's codes means here, and what the operator can do. */
const knownCodes = new Map<string, readonly [AzureFailureKind, string]>([
  ["BlobNotFound", ["absent", "the blob does not exist"]],
  [
    "InvalidBlockList",
    ["absent", "the uploaded blocks are gone: the blob was written or deleted, or 7 days passed"],
  ],
  ["ContainerNotFound", ["rejected", "no such container; create it, or correct its name"]],
  ["ContainerBeingDeleted", ["rejected", "the container is being deleted"]],
  ["AccountIsDisabled", ["rejected", "the storage account is disabled"]],
  ["AccountRequiresHttps", ["rejected", "the account requires an https:// endpoint"]],
  [
    "AuthenticationFailed",
    [
      "rejected",
      "the credentials were rejected; check the account's name, the key or the SAS and its expiry, " +
        "and this machine's clock",
    ],
  ],
  ["AuthorizationFailure", ["rejected", `the request is not authorized; ${network}`]],
  ["AuthorizationSourceIPMismatch", ["rejected", "the SAS does not allow this machine's address"]],
  ["AuthorizationProtocolMismatch", ["rejected", "the SAS requires an https:// endpoint"]],
  [
    "KeyBasedAuthenticationNotPermitted",
    ["rejected", "the account does not allow keys; use workload identity"],
  ],
  [
    "InvalidAuthenticationInfo",
    ["rejected", "the credentials were rejected; check the account and the identity's tenant"],
  ],
  [
    "AuthorizationPermissionMismatch",
    [
      "denied",
      "access denied; a SAS needs permission to read, create, write, delete and list, and an " +
        "identity needs the role Storage Blob Data Contributor",
    ],
  ],
  ["ResourceNotFound", ["rejected", "check the endpoint, the account and the container"]],
  ["InvalidUri", ["rejected", "check the endpoint and the account's name"]],
  ["InvalidResourceName", ["other", "the name of the container or the prefix is not valid"]],
  ["BlobArchived", ["denied", archived]],
  ["BlobBeingRehydrated", ["denied", "the blob is still being rehydrated from the archive tier"]],
  [
    "BlobUsesCustomerSpecifiedEncryption",
    ["denied", "the blob is encrypted with a key that its writer provided"],
  ],
  ["BlobImmutableDueToPolicy", ["other", immutable]],
  ["BlobImmutableDueToLegalHold", ["other", immutable]],
  [
    "SnapshotsPresent",
    ["other", "the blob has snapshots; delete them, and use versioning instead"],
  ],
  ["LeaseIdMissing", ["other", "another program holds a lease on the blob"]],
  ["BlobAlreadyExists", ["other", "the blob already exists"]],
  ["BlockCountExceedsLimit", ["other", "the blob has too many blocks; start the upload again"]],
  ["Md5Mismatch", ["transient", "the bytes were damaged on their way"]],
  ["ServerBusy", ["busy", "the account is over its limit of requests or bandwidth"]],
  ["OperationTimedOut", ["busy", "the service did not finish the request in time"]],
]);

/** Describes a response that is not a success of Azure's. */
export function failureOfResponse(response: HttpResponse, nowMs: number): AzureFailure {
  const { status } = response;
  const retryAfterMs = retryAfterOf(response, nowMs);
  if (!isFromAzure(response)) {
    const message = "the response is not from Azure Blob Storage; check the endpoint and the proxy";
    const kind = kindOfStatus(status, "rejected");
    return new AzureFailure(kind, { name: "NotAzure", status, message }, retryAfterMs);
  }
  const name = /^\w{1,80}$/.exec(response.header("x-ms-error-code") ?? "")?.[0] ?? "UnknownError";
  // A 404 without a known code may concern the account or the container, so it proves no absence.
  const isRejected = status === 401 || status === 404 || (status >= 300 && status < 400);
  const otherwise = isRejected ? "rejected" : status === 403 ? "denied" : "other";
  const [kind, message] = knownCodes.get(name) ?? [kindOfStatus(status, otherwise), ""];
  return new AzureFailure(kind, { name, status, message }, retryAfterMs);
}

/** Azure gives every response an ID. A maintenance page or a wrong server does not. */
export function isFromAzure(response: HttpResponse): boolean {
  return response.header("x-ms-request-id") !== null;
}

export function kindOfStatus(status: number, otherwise: AzureFailureKind): AzureFailureKind {
  if (status === 429 || status === 503) return "busy";
  return status === 408 || (status >= 500 && status !== 501) ? "transient" : otherwise;
}

export function retryAfterOf(response: HttpResponse, nowMs: number): number {
  const text = response.header("retry-after") ?? "";
  const ms = /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - nowMs;
  return Number.isNaN(ms) ? 0 : Math.max(ms, 0);
}

const networkCodes: readonly (string | null)[] = ["unreachable", "interrupted", "stalled"];

/** Converts an error of the HTTP client, whose messages omit the query. Others are returned as they are. */
export function failureOfNetwork(error: unknown): unknown {
  const code = errorCode(error);
  const failure = { status: null, message: errorMessage(error) };
  if (code === "ABORT_ERR") return new AzureFailure("other", { ...failure, name: "AbortError" });
  if (!(error instanceof IoError) || !networkCodes.includes(code)) return error;
  const name = code === "stalled" ? "TimeoutError" : (errorCode(error.cause) ?? "NetworkError");
  return new AzureFailure("transient", { ...failure, name });
}

/** A success that lacks what it must contain, as when a document is cut short. */
export function malformed(message: string): AzureFailure {
  return new AzureFailure("transient", { name: "MalformedResponse", status: 200, message });
}

/** `what` names the operation. Throttling, an outage and rejected credentials map to `unavailable`. */
export function azureError(what: string, failure: AzureFailure): IoError {
  const { name, status, message } = failure;
  const who = status === null ? "cannot reach Azure" : `Azure returned status ${status}`;
  const detail = message === "" ? name : `${name}: ${message}`;
  return new IoError(codeOf(failure), `${what}: ${who}: ${detail}`, failure);
}

function codeOf({ kind, status }: AzureFailure): string {
  if (kind === "absent") return "not-found";
  if (status === 416) return "corrupt";
  return kind === "denied" || (kind === "other" && status !== null) ? "io" : "unavailable";
}
