// Error responses of the mirror. They follow the OCI distribution specification, so that a
// container runtime understands them and falls back to the upstream registry.

import { type ServerResponse, STATUS_CODES } from "node:http";
import {
  type DistributionError,
  distributionErrors,
  errorBody,
  statusTextWith,
} from "@sampan/oci/model";
import type { Refusal } from "../../source/source.ts";

export interface Failure {
  readonly error: DistributionError;
  /** Overrides the error's default status. */
  readonly status?: number;
  readonly message?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** If the response has started, closes the connection; the runtime then requests the rest. */
export function sendFailure(response: ServerResponse, failure: Failure): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const { error, headers, message, status } = failure;
  const body = errorBody(error, message === undefined ? {} : { message });
  if (
    (error === "policy-violation" || error === "blocked") &&
    message !== undefined &&
    response.req.method === "HEAD"
  ) {
    response.statusMessage = statusTextWith(
      STATUS_CODES[distributionErrors[error].status] ?? "",
      message,
    );
  }
  response.writeHead(status ?? distributionErrors[error].status, {
    "content-type": "application/json",
    "content-length": Buffer.byteLength(body),
    ...headers,
  });
  response.end(body);
}

/** Forwards the source's error and challenge, which the runtime answers with its credentials. */
export function sendRefusal(
  response: ServerResponse,
  refusal: Refusal,
  unknown: DistributionError,
): void {
  const { challenge, message, retryAfterMs, status } = refusal;
  const error = errorsByStatus[status] ?? (status === 404 ? unknown : "unavailable");
  const headers = {
    ...(challenge === null ? {} : { "www-authenticate": challenge }),
    ...(retryAfterMs === undefined
      ? {}
      : { "retry-after": String(Math.ceil(retryAfterMs / 1000)) }),
  };
  // The source prefixes the message with the registry's error code, which the body repeats.
  const reason = message.replace(
    `${distributionErrors[error === "blocked" ? error : "policy-violation"].code}: `,
    "",
  );
  sendFailure(response, { error, status, message: reason, headers });
}

const errorsByStatus: Readonly<Record<number, DistributionError>> = {
  401: "unauthorized",
  403: "denied",
  412: "policy-violation",
  429: "too-many-requests",
  451: "blocked",
};
