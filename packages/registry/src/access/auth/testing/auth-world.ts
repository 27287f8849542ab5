// Test fixture: authentication on an in-memory store. It runs in real time, because scrypt and
// signatures use real threads, but its clock can be advanced.

import { assert, type Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { openTestStore } from "@sampan/kv/client/testing";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import type { ProjectName } from "../../../base/core/project-name.ts";
import type { Role } from "../../../base/core/rbac.ts";
import { install } from "../../../operation/startup/installation.store.ts";
import { createProject } from "../../../projects/lifecycle/project-creation.store.ts";
import { addMember } from "../../members/members.store.ts";
import { createUser } from "../../users/users.store.ts";
import { createLazyRuleMatcher } from "../../workload-identity/feature.ts";
import { type Auth, createAuth } from "../auth.ts";
import { createPasswords } from "../passwords/passwords.ts";

export const adminPassword = "correct horse";

export interface AuthWorld {
  readonly env: Env;
  readonly store: Store;
  readonly auth: Auth;
  /** All log lines so far. */
  readonly lines: readonly string[];
  /** Moves both clocks forward. */
  pass(ms: number): void;
  /** Creates a user, and adds it to the project `team` if a role is given. */
  addUser(name: string, role?: Role): Promise<TestUser>;
}

export interface TestUser {
  readonly id: number;
  /** The user's Basic `Authorization` header. */
  readonly authorization: string;
}

/** A registry with the public project `library` and the private one `team`. */
export async function withAuth(
  body: (world: AuthWorld) => Promise<void>,
  mode: "token" | "none" = "token",
): Promise<void> {
  const lines: string[] = [];
  const stream = { write: (line: string) => lines.push(line) };
  const node = createNodeEnv({ service: "test", log: { level: "debug", format: "json", stream } });
  let aheadMs = 0;
  const clock = {
    ...node.clock,
    now: () => node.clock.now() + aheadMs,
    monotonic: () => node.clock.monotonic() + aheadMs,
  };
  const env: Env = { ...node, clock };
  const engine = createMemoryEngine(node, {});
  const store = await openTestStore(node, { engine });
  const hashOf = async (password: string) => {
    const hash = await createPasswords(env).hash(password);
    return hash.ok ? hash.value : "";
  };
  await install(store, { adminPasswordHash: await hashOf(adminPassword), nowMs: 0 });
  await createProject(store, { name: team, public: false, ...byAdmin });
  const auth = createAuth(env, { store, matchRule: createLazyRuleMatcher(env) }, { mode });
  const addUser: AuthWorld["addUser"] = async (name, role) => {
    const password = `password of ${name}`;
    const profile = { name, email: `${name}@example.com`, realName: name, comment: "" };
    const passwordHash = await hashOf(password);
    const made = await createUser(store, { ...profile, admin: false, passwordHash, ...byAdmin });
    assert(made.ok, "a user of a test has a name of its own");
    const { id } = made.value;
    if (role !== undefined) await addMember(store, { project: team, userId: id, role, ...byAdmin });
    return { id, authorization: basic(name, password) };
  };
  const pass = (ms: number) => {
    aheadMs += ms;
  };
  try {
    await body({ env, store, auth, lines, pass, addUser });
  } finally {
    await store.close();
    await engine.close();
  }
}

const team = "team" as ProjectName;
const byAdmin = { actor: "admin", nowMs: 0 };

export function basic(user: string, password: string): string {
  return `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
}
