// Fetches and caches registry tokens on behalf of clients. Most registries require a token even for
// public content. Runtimes with a path-based mirror (podman, skopeo, CRI-O) never fetch one,
// because they request the mirror's challenge before naming a registry. This module requests an
// anonymous token for them, or a user's token if they sent a name and password.

import { createHash } from "node:crypto";
import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import {
  type Authorization,
  type Credentials,
  createAuthorization,
  type HttpClient,
} from "@sampan/oci/remote";

export interface TokenRequest {
  /** The registry's base URL. Tokens are cached per registry. */
  readonly registry: URL;
  readonly repository: string;
  /** Null for anonymous access. */
  readonly login: Credentials | null;
  readonly signal: AbortSignal;
}

export interface RegistryTokens {
  /** Returns the Authorization value that worked last time, or null. */
  known(request: TokenRequest): Promise<string | null>;
  /** Returns an Authorization value to retry with after a 401, or null if there is none. */
  challenged(
    request: TokenRequest,
    refused: { readonly challenge: string | null; readonly sent: string | null },
  ): Promise<string | null>;
}

/** Maximum cached logins. */
const loginsMax = 1_024;

export function createRegistryTokens(env: Env, http: HttpClient): RegistryTokens {
  const logins = new BoundedCache<string, Authorization>({ max: loginsMax });
  const of = ({ login, registry }: TokenRequest): Authorization => {
    const key = `${registry.href} ${fingerprintOf(login)}`;
    const found = logins.get(key);
    if (found !== undefined) return found;
    const made = createAuthorization(env, { http, credentials: login, registry });
    logins.set(key, made);
    return made;
  };
  return {
    known: async (request) => {
      const { repository, signal } = request;
      return await orNone(signal, () => of(request).header(scopeOf(repository), signal));
    },
    challenged: async (request, { challenge, sent }) => {
      const { repository, signal } = request;
      const refused = { wwwAuthenticate: challenge, scope: scopeOf(repository), sent, signal };
      const better = await orNone(signal, () => of(request).challenged(refused));
      return better === sent ? null : better;
    },
  };
}

/** Parses a Basic Authorization header. Returns null for anything else. */
export function readLogin(credential: string): Credentials | null {
  const [, encoded] = /^Basic +([A-Za-z0-9+/=]+)$/i.exec(credential) ?? [];
  const pair = Buffer.from(encoded ?? "", "base64").toString();
  const colon = pair.indexOf(":");
  if (colon < 1) return null;
  return { username: pair.slice(0, colon), password: pair.slice(colon + 1) };
}

function fingerprintOf(login: Credentials | null): string {
  if (login === null) return "";
  return createHash("sha256").update(`${login.username}:${login.password}`).digest("base64");
}

function scopeOf(repository: string): string {
  return `repository:${repository}:pull`;
}

/** Returns null if the token service fails. The client then gets the registry's challenge. */
async function orNone(
  signal: AbortSignal,
  ask: () => ReturnType<Authorization["header"]>,
): Promise<string | null> {
  try {
    const answer = await ask();
    return answer.ok ? answer.value : null;
  } catch (error) {
    if (signal.aborted) throw error;
    return null;
  }
}
