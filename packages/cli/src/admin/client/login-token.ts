// The access token that `sampan login` saves in place of the password of a user with a second factor.

import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import {
  type ApiAccessToken,
  type ApiAccessTokenRequest,
  savedLoginDescription,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { findLogin } from "../../saved-login.ts";
import type { Terminal } from "../../terminal.ts";
import type { Credentials } from "./credentials.ts";
import { findIn } from "./lists.ts";
import { createServerClient } from "./server-client.ts";

const hostCharsMax = 40;

/** Returns null if the password is not an access token. */
export function accessTokenIdOf(password: string): number | null {
  const id = /^sampan_pat_\d+_(\d+)_/.exec(password)?.[1];
  return id === undefined ? null : Number(id);
}

/**
 * By default the token never expires, like the password that it replaces. One that expires cannot make
 * a backup or a lasting robot.
 */
export function loginTokenRequest(days = -1): ApiAccessTokenRequest {
  const name = `login-${hostname().slice(0, hostCharsMax)}-${randomBytes(3).toString("hex")}`;
  return { name, description: savedLoginDescription, expires_in_days: days === -1 ? null : days };
}

/** Returns null also if the login is unreadable, which must not keep the user from replacing it. */
export async function savedCredentials(
  terminal: Terminal,
  url: string,
): Promise<Credentials | null> {
  const query = { host: new URL(url).host, repository: null, defaultHelper: "if-listed" } as const;
  // Login and logout cannot change DOCKER_AUTH_CONFIG, so a token in it stays in use.
  const environment = { ...terminal.environment, DOCKER_AUTH_CONFIG: undefined };
  try {
    const login = await findLogin({ ...terminal, environment }, query);
    return login && { user: login.username, password: login.password };
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    return null;
  }
}

/** Revokes a login that is no longer saved, if it is a token that `sampan login` created. */
export async function revokeLoginToken(
  terminal: Terminal,
  url: string,
  login: Credentials | null,
): Promise<void> {
  try {
    const token = await findLoginToken(url, login);
    if (token === null) return;
    await createServerClient(url, login).demand("DELETE /users/current/tokens/:token", {
      params: { token: token.id ?? 0 },
    });
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    terminal.err(
      `sampan: warning: the access token that was saved is still valid: ${error.message}\n`,
    );
  }
}

/** Returns null unless the login is a valid token that `sampan login` created. */
export async function findLoginToken(
  url: string,
  login: Credentials | null,
): Promise<Partial<ApiAccessToken> | null> {
  const id = accessTokenIdOf(login?.password ?? "");
  if (id === null) return null;
  const server = createServerClient(url, login);
  if ((await server.send("GET", "/v2/")).status === 401) return null;
  const token = await findIn(server, "GET /users/current/tokens", {}, (each) => each.id === id);
  return token?.description === savedLoginDescription ? token : null;
}
