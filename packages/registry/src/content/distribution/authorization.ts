// Translates between /v2/ and the permission check.

import { loginRequiredHeader } from "@sampan/oci/model";
import type { AuthFailure, Caller } from "../../access/index.ts";
import { errorCodeHeader } from "../../base/index.ts";
import type { DistributionContext } from "./context.ts";
import { failureReply, type Reply, tryAgainReply } from "./reply.ts";
import type { Call, DistributionRequest } from "./request.ts";

export function callerOf(request: DistributionRequest, skipsChallenge = false): Caller {
  const { headers, origin, clientAddress, noteUser } = request;
  const authorization = headers.authorization ?? null;
  return { authorization, clientAddress, origin, noteUser, skipsChallenge };
}

export async function mayPush({ auth }: DistributionContext, call: Call): Promise<boolean> {
  if (auth === null) return true;
  if (!(await auth.may(call.identity, call.repository, "push"))) return false;
  return !(await auth.configuration()).read_only;
}

export function authFailure(failure: AuthFailure): Reply {
  const { code, message } = failure;
  switch (code) {
    case "unauthorized": {
      const headers = ["WWW-Authenticate", failure.challenge];
      if (failure.isLoginRequired) headers.push(loginRequiredHeader, "true");
      if (failure.errorCode) headers.push(errorCodeHeader, failure.errorCode);
      return failureReply(code, { message, headers });
    }
    case "denied":
      return failureReply(code, { message });
    case "unavailable":
      return tryAgainReply(message);
    case "too-many-requests": {
      const headers = ["Retry-After", String(failure.retryAfterS)];
      return failureReply(code, { message, headers });
    }
  }
}
