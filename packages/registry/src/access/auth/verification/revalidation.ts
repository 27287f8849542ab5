// Revalidates cached credentials. Any process that shares the store may change a password, revoke a
// token, delete a user or remove a role, so a cached credential's records are reread every few
// seconds. This needs no scrypt and no signature check.

import type { Reader, Store } from "@sampan/kv/txn";
import { readConfiguration, secretFingerprint, withSnapshot } from "../../../base/index.ts";
import { findAccessToken, hasEnded } from "../../logins/access-tokens.store.ts";
import { findRobot } from "../../robots/robots.store.ts";
import { readRequirement } from "../../second-factor/requirement.store.ts";
import { missingStep } from "../../second-factor/second-factor.core.ts";
import { findUserById, type User } from "../../users/users.store.ts";
import {
  accountIdentity,
  anonymous,
  type CredentialRef,
  externalRefOf,
  type Identity,
} from "../identity.ts";
import { withinPermissions } from "../permissions/permissions.ts";
import { endedOf, robotIdentity } from "../robots/robot-login.ts";
import { workloadIdentity } from "../robots/workload-login.ts";
import { tokenIdentity } from "../tokens/access-token-login.ts";
import { scannerIdentity } from "../tokens/scanner-credential.ts";

/**
 * Returns the identity with its current permissions, or null if the credential is no longer valid.
 */
export async function identityNow(
  reader: Reader,
  before: Identity,
  nowMs: number,
): Promise<Identity | null> {
  const { credentialRef } = before.type === "anonymous" ? {} : before;
  if (before.type !== "token") {
    const now =
      credentialRef === undefined ? before : await identityOn(reader, credentialRef, nowMs);
    if (before.type !== "robot" || now?.type !== "robot") return now;
    // A new robot name prefix renames all robots, and the old login name stops working.
    return now.name === before.name ? now : null;
  }
  const person =
    credentialRef === undefined ? anonymous : await identityOn(reader, credentialRef, nowMs);
  if (person === null) return null;
  const access = await withinPermissions(reader, person, before.access);
  const external = externalRefOf(person);
  return external === null ? { ...before, access } : { ...before, access, external };
}

/**
 * Returns the account that a token was issued to, with its current permissions, or anonymous if its
 * credential is no longer valid.
 */
export async function personOf(store: Store, identity: Identity, nowMs: number): Promise<Identity> {
  if (identity.type !== "token") return identity;
  const { credentialRef } = identity;
  if (credentialRef === undefined) return anonymous;
  return (
    (await withSnapshot(store, (reader) => identityOn(reader, credentialRef, nowMs))) ?? anonymous
  );
}

/** Returns the owner of the credential, or null if it is no longer valid. */
export async function identityOn(
  reader: Reader,
  credentialRef: CredentialRef,
  nowMs: number,
): Promise<Identity | null> {
  switch (credentialRef.type) {
    case "password": {
      const { userId, stamp, factorId } = credentialRef;
      const [user, required] = await Promise.all([
        findUserById(reader, userId),
        readRequirement(reader),
      ]);
      if (user === null || user.disabled || secretFingerprint(user.passwordHash) !== stamp)
        return null;
      return missingStep(user, required, factorId) === null ? userIdentity(user, factorId) : null;
    }
    case "cli-secret":
    case "id-token": {
      if (credentialRef.type === "id-token" && credentialRef.expiresMs <= nowMs) return null;
      const user = await findUserById(reader, credentialRef.userId);
      if (user === null || user.disabled) return null;
      const isCliSecret = credentialRef.type === "cli-secret";
      const hash = isCliSecret ? user.external?.cliSecret?.hash : user.passwordHash;
      const holds = hash !== undefined && secretFingerprint(hash) === credentialRef.stamp;
      return holds ? accountIdentity(user, credentialRef) : null;
    }
    case "access-token": {
      const [user, token] = await Promise.all([
        findUserById(reader, credentialRef.userId),
        findAccessToken(reader, credentialRef.userId, credentialRef.tokenId),
      ]);
      const holds = user !== null && !user.disabled && token !== null && !hasEnded(token, nowMs);
      if (!holds) return null;
      const stamp = secretFingerprint(token.secretHash);
      return credentialRef.stamp === stamp ? tokenIdentity(user, token) : null;
    }
    case "preheat":
    case "scanner":
      return scannerIdentity(reader, credentialRef, nowMs);
    case "robot": {
      if ("expiresMs" in credentialRef) return workloadIdentity(reader, credentialRef, nowMs);
      const [robot, configuration] = await Promise.all([
        findRobot(reader, credentialRef.robotId),
        readConfiguration(reader),
      ]);
      const holds = robot !== null && secretFingerprint(robot.secretHash) === credentialRef.stamp;
      if (!holds || endedOf(robot, nowMs) !== null) return null;
      return robotIdentity(robot, configuration.robot_name_prefix);
    }
  }
}

/** Returns the identity of a user who logged in with a password or at the provider. */
export function userIdentity(user: User, factorId?: string): Identity {
  const stamp = secretFingerprint(user.passwordHash);
  const factor = factorId === undefined ? {} : { factorId };
  return accountIdentity(user, { type: "password", userId: user.id, stamp, ...factor });
}
