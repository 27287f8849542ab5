// TiDB's resource groups. As in PD, they are stored in meta storage, where TiDB watches them. The
// group "default" always exists, and has no limit until it is changed.

import { Mutex } from "@sampan/env/async";
import { GroupMode, ResourceGroup } from "../../proto/resource-manager.ts";
import type { EtcdKeys } from "../etcd/etcd.ts";

const prefix = "resource_group/settings/";
const groupsMax = 1_024;
const groupBytesMax = 4_096;
/** These two limits are PD's. */
const nameLengthMax = 32;
const priorityMax = 16;

const builtIn: ResourceGroup = {
  name: "default",
  mode: GroupMode.requestUnits,
  ruSettings: {
    ru: { settings: { fillRate: 2n ** 31n - 1n, burstLimit: -1n, maxTokens: 0 }, tokens: 0 },
  },
  priority: 8,
  runawaySettings: null,
  backgroundSettings: null,
  ruStats: null,
  keyspaceId: null,
};

export class ResourceGroups {
  readonly #storage: EtcdKeys;
  readonly #mutex = new Mutex();

  constructor(storage: EtcdKeys) {
    this.#storage = storage;
  }

  all(): readonly ResourceGroup[] {
    const stored = this.#storage.list(prefix).flatMap(({ value }) => decode(value) ?? []);
    const byName = new Map([builtIn, ...stored].map((group) => [group.name, group]));
    return [...byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  byName(name: string): ResourceGroup | null {
    return decode(this.#storage.get(prefix + name)) ?? (name === builtIn.name ? builtIn : null);
  }

  /** Returns why the group was not stored, or null. Adding replaces, because TiDB retries DDL. */
  put(group: ResourceGroup, { mustExist }: { mustExist: boolean }): Promise<string | null> {
    return this.#mutex.run(async () => {
      const value = ResourceGroup.encode({ ...group, ruStats: null, keyspaceId: null });
      const problem = problemOf(group, value.length);
      if (problem !== null) return `invalid resource group: ${problem}`;
      if (this.byName(group.name) === null) {
        if (mustExist) return notFound(group.name);
        if (this.all().length >= groupsMax) {
          return `cannot add the resource group ${group.name}: the limit is ${groupsMax} groups`;
        }
      }
      await this.#storage.put(prefix + group.name, value);
      return null;
    });
  }

  /** Returns why the group cannot be deleted, or null. A missing group is no error. */
  delete(name: string): Promise<string | null> {
    return this.#mutex.run(async () => {
      if (name === builtIn.name) return "the default resource group cannot be deleted";
      await this.#storage.delete(prefix + name);
      return null;
    });
  }
}

/** TiDB matches on the first words. */
export function notFound(name: string): string {
  return `resource group not found: ${name.slice(0, nameLengthMax)}`;
}

/** Any client of meta storage can write these keys, so a malformed value is skipped. */
function decode(value: Uint8Array | null): ResourceGroup | null {
  const group = value === null ? null : ResourceGroup.decode(value);
  return group?.ok ? group.value : null;
}

function problemOf(group: ResourceGroup, bytes: number): string | null {
  if (group.name === "" || group.name.length > nameLengthMax) {
    return `its name must have 1 to ${nameLengthMax} characters`;
  }
  if (group.mode !== GroupMode.requestUnits || !group.ruSettings?.ru?.settings) {
    return "it must have a limit in request units";
  }
  if (group.priority > priorityMax) return `its priority must be at most ${priorityMax}`;
  return bytes > groupBytesMax ? `it has ${bytes} bytes; the limit is ${groupBytesMax}` : null;
}
