// Checks that a remote registry responds and accepts the credentials.

import { type Env, errorMessage, IoError, withAnySignal } from "@sampan/env";
import type { RemoteFailure } from "@sampan/oci/remote";
import { openClient, type RegistryClient, type RemoteTarget } from "./client.ts";

/** The timeout of the whole ping, including the token service. */
export const pingMsMax = 10_000;
/** The token service may be on the same host. */
const connectionsMax = 4;

/** Returns null on success, or the cause as a clause. It never quotes the remote response. */
export async function pingRemote(
  env: Env,
  target: RemoteTarget,
  signal?: AbortSignal,
): Promise<string | null> {
  try {
    const answer = await probeRemote(env, target, (client, tooLong) =>
      withAnySignal(signal === undefined ? [tooLong] : [tooLong, signal], (any) =>
        client.ping(any),
      ),
    );
    if (answer === null) return `it did not respond within ${pingMsMax / 1000} seconds`;
    return answer.ok ? null : refusalOf(answer.error, target);
  } catch (error) {
    if (error instanceof IoError) return faultOf(error);
    throw error;
  }
}

/** Runs `ask` with a new client that does not retry. Returns null after `pingMsMax`. */
export async function probeRemote<Value>(
  env: Env,
  target: RemoteTarget,
  ask: (client: RegistryClient, tooLong: AbortSignal) => Promise<Value>,
): Promise<Value | null> {
  const client = openClient(env, target, { stallMs: pingMsMax, connectionsMax, retriesMax: 0 });
  const tooLong = new AbortController();
  const timer = env.clock.timer(pingMsMax, () => tooLong.abort());
  try {
    return await ask(client, tooLong.signal);
  } catch (error) {
    if (tooLong.signal.aborted) return null;
    throw error;
  } finally {
    timer.cancel();
    client.close();
  }
}

/** Without credentials, an authentication challenge counts as success. */
function refusalOf({ code, status }: RemoteFailure, target: RemoteTarget): string | null {
  const isLogin = code === "unauthorized" || code === "denied";
  if (isLogin && target.credentials === null) return null;
  if (isLogin) return `it rejected the credentials (${status})`;
  if (code === "too-many-requests") return `it is limiting requests or logins (${status})`;
  return `no registry found at ${target.url} (${status})`;
}

/**
 * A caller who may ping can target any address that this server can reach. The client's errors may
 * quote the response, so they are replaced with fixed messages.
 */
function faultOf(error: IoError): string {
  switch (error.code) {
    case "unreachable":
      return errorMessage(error);
    case "server-error":
      return "it returned a server error";
    default:
      return "its response is not a valid registry response";
  }
}
