// Turns a failed request into a one-line message with the cause and the remedy.

import { errorCode, errorMessage } from "@sampan/env";
import { type ErrorCode, errorCodeOf } from "@sampan/registry/api";
import { printable } from "../../output.ts";
import type { ApiResponse } from "./transport.ts";

export function unreachable(url: string, error: unknown): string {
  const cause =
    typeof error === "object" && error !== null && "cause" in error ? error.cause : null;
  const code = errorCode(cause) ?? errorCode(error);
  const named = "or set another URL with --url";
  // Unless the server's certificate is at fault, the proxy is the first thing to check.
  const message = errorMessage(error);
  if (message.includes(" through the proxy ") && !/CERT|VERIFY/.test(code ?? "")) {
    return `${printable(message)}; to connect directly, add the host to NO_PROXY`;
  }
  // The proxy or certificate settings are invalid, so nothing was sent.
  if (code === "unreachable" && (cause ?? null) === null) return printable(message);
  switch (code) {
    case "ECONNREFUSED":
      return (
        `cannot connect to ${url}: connection refused; start the server with sampan up, ` +
        `${named} or SAMPAN_URL`
      );
    case "ENOTFOUND":
    case "EAI_AGAIN":
      return `cannot resolve the host name in ${url}; check it, ${named}`;
    case "DEPTH_ZERO_SELF_SIGNED_CERT":
    case "SELF_SIGNED_CERT_IN_CHAIN":
    case "UNABLE_TO_VERIFY_LEAF_SIGNATURE":
    case "UNABLE_TO_GET_ISSUER_CERT_LOCALLY":
      return (
        `the certificate of ${url} is not trusted; set NODE_EXTRA_CA_CERTS to its CA ` +
        "certificate"
      );
    case "EPROTO":
    case "ERR_SSL_WRONG_VERSION_NUMBER":
    case "ERR_SSL_PACKET_LENGTH_TOO_LONG":
      return `${url} does not use TLS; use ${url.replace("https:", "http:")}`;
    default: {
      const why = errorMessage(cause ?? error).replace(/\s+/g, " ");
      const https = url.startsWith("http:")
        ? `, or should the URL be ${url.replace("http:", "https:")}?`
        : "?";
      return `no response from ${url} (${why.trim()}); is it a Sampan server${https}`;
    }
  }
}

export const recordChanged =
  "nothing was done, because the record was changed while this command ran; check it, then try again";

/** Describes an error response. `to.user` is null for an anonymous request. */
export function describeErrorResponse(
  answer: ApiResponse,
  to: { url: string; user: string | null },
): string {
  const message = printable(errorText(answer.body));
  const { status } = answer;
  if (codeOf(answer) === "record-changed") return recordChanged;
  switch (status) {
    case 401:
      // The password was correct, so the server's message has the cause.
      if ((codeOf(answer) ?? "wrong-password") !== "wrong-password")
        return `${message} (at ${to.url})`;
      return to.user === null
        ? `${to.url} requires authentication; log in with: sampan login ${to.url}`
        : `wrong user or password for ${to.user} at ${to.url}`;
    case 403:
      return `permission denied for ${to.user ?? "anonymous"}${message === "" ? "" : `: ${message}`}`;
  }
  if (status === 404 && message === "") {
    return `${to.url} does not support this request (404); is it a Sampan server?`;
  }
  const request = status >= 500 ? answer.headers.get("x-request-id") : null;
  const named = request === null ? "" : `, request ${printable(request)}`;
  return message === ""
    ? `the request to ${to.url} failed (${status}${named})`
    : `${message} (${status} from ${to.url}${named})`;
}

export function codeOf(answer: ApiResponse): ErrorCode | null {
  return errorCodeOf(answer.headers);
}

/** Reads the message from Harbor's error format: `{"errors":[{"code","message"}]}`. */
function errorText(body: unknown): string {
  if (typeof body !== "object" || body === null || !("errors" in body)) return "";
  const [first] = Array.isArray(body.errors) ? body.errors : [];
  return typeof first?.message === "string" ? first.message : "";
}
