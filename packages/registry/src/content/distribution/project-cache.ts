// Caches a value that is derived from a project, for as long as credentials are cached. A change
// through this process takes effect at once, and one through another within `revalidateMs`. Hot path.

import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import { type Auth, revalidateMs } from "../../access/index.ts";
import {
  findEffectiveProject,
  type Project,
  type ProjectName,
  withSnapshot,
} from "../../base/index.ts";

/** Returns null for an unknown project, and a promise only while the project is being read. */
export type ProjectCache<Value> = (name: ProjectName) => Value | null | Promise<Value | null>;

export interface ProjectCacheDeps {
  readonly store: Store;
  readonly auth: Pick<Auth, "changes">;
}

interface Entry<Value> {
  readonly changes: number;
  readonly untilMs: number;
  value: ReturnType<ProjectCache<Value>>;
}

/** Beyond this size the least recently used entry is evicted. */
const projectsMax = 2_000;

export function createProjectCache<Value>(
  env: Env,
  { store, auth }: ProjectCacheDeps,
  derive: (project: Project) => ReturnType<ProjectCache<Value>>,
): ProjectCache<Value> {
  const entries = new BoundedCache<ProjectName, Entry<Value>>({ max: projectsMax });

  async function read(name: ProjectName): Promise<Value | null> {
    const project = await withSnapshot(store, (reader) => findEffectiveProject(reader, name));
    if (project !== null) return derive(project);
    // Another process may create the project at any moment.
    entries.delete(name);
    return null;
  }

  return (name) => {
    const nowMs = env.clock.monotonic();
    const changes = auth.changes();
    const cached = entries.get(name);
    if (cached?.changes === changes && nowMs < cached.untilMs) return cached.value;
    const reading = read(name);
    const entry: Entry<Value> = { changes, untilMs: nowMs + revalidateMs, value: reading };
    entries.set(name, entry);
    reading.then(
      (value) => {
        entry.value = value;
      },
      () => entries.delete(name),
    );
    return reading;
  };
}
