// A login provider in memory, for tests of what accounts do with its answers.

import assert from "node:assert/strict";
import type { Api } from "../../api/testing/api-world.ts";
import type { ExternalUser } from "../../users/users.store.ts";
import type { ExternalProfile, LoginProvider, ProviderName } from "../external/login-provider.ts";

export interface MemoryProvider {
  /** By subject. */
  readonly people: Map<string, ExternalProfile & { readonly password: string }>;
  /** `refusing` fails before a password is sent, and `slow` after. */
  state: "up" | "refusing" | "slow";
  /** The names that passwords were checked for. */
  readonly asked: string[];
  rechecks: number;
  /** Runs before the provider answers a recheck. */
  duringRecheck?: (user: ExternalUser) => Promise<unknown>;
  /** Adds or replaces a person, whose password is `directory secret` unless one is given. */
  put(name: string, fields?: Partial<ExternalProfile> & { password?: string }): ExternalProfile;
}

export const directoryPassword = "directory secret";

/** Selects a provider whose issuer is the setting `oidc_name`. A bearer token is `id:SUBJECT`. */
export async function useMemoryProvider(api: Api, name: ProviderName): Promise<MemoryProvider> {
  const memory: MemoryProvider = {
    people: new Map(),
    state: "up",
    asked: [],
    rechecks: 0,
    put(name, fields) {
      const profile = { subject: `id-${name}`, name, email: "", realName: name, groups: [] };
      const person = { ...profile, admin: false, password: directoryPassword, ...fields };
      memory.people.set(person.subject, person);
      return person;
    },
  };
  const unavailable = { status: "unavailable", reason: "down" } as const;
  const checkPassword: LoginProvider["checkPassword"] = async (_, { name, password }) => {
    memory.asked.push(name);
    if (memory.state !== "up")
      return { ...unavailable, beforePassword: memory.state === "refusing" };
    const people = [...memory.people.values()];
    const profile = people.find((each) => each.name.toLowerCase() === name.toLowerCase());
    // Like a real directory, it accepts an empty password.
    const isRight = profile !== undefined && [profile.password, ""].includes(password);
    return isRight ? { status: "active", profile } : { status: "wrong" };
  };
  const checkBearer: LoginProvider["checkBearer"] = async (_, token) =>
    token.startsWith("id:")
      ? {
          status: "valid",
          subject: token.slice(3),
          issuedMs: 0,
          expiresMs: api.env.clock.now() + 3_600_000,
        }
      : { status: "wrong" };
  api.auth.external.register([
    {
      name,
      issuer: (configuration) => configuration.oidc_name,
      async recheck(_, user) {
        memory.rechecks += 1;
        await memory.duringRecheck?.(user);
        if (memory.state !== "up") return unavailable;
        const profile = memory.people.get(user.external.subject);
        return profile === undefined ? { status: "removed" } : { status: "active", profile };
      },
      ...(name === "ldap" ? { checkPassword } : { checkBearer }),
    },
  ]);
  const body = { auth_mode: `${name}_auth`, oidc_name: "first" };
  assert.equal((await api.call("PUT /api/v2.0/configurations", { body })).status, 200);
  return memory;
}
