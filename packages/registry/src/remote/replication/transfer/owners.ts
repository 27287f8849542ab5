// Keeps apart the repositories that a policy flattens to one name. The first one that is copied owns the
// name, and copies of the others fail. The name is free again once the policy no longer sends its owner
// there, or neither the owner nor the destination has a tag.

import { err, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { RemoteRepository } from "@sampan/oci/remote";
import { scanValues, withSnapshot } from "../../../base/index.ts";
import { findRepository } from "../../../content/index.ts";
import type { RegistryConnection } from "../../registries/client.ts";
import { isRepaired, policyCopies } from "../deletion/copies.store.ts";
import { listExecutions, listTasks } from "../executions/executions.store.ts";
import { destinationOf, flattens } from "../policies/filters.core.ts";
import type { PolicyLease } from "../workers/lease.ts";
import { policyOwners } from "./owners.store.ts";
import type { Attempted, Sides } from "./sides.ts";

interface Lookup {
  readonly destination: RepositoryName;
  readonly remote: RegistryConnection;
  /** The signal of a run, whose lookups share their listings. */
  readonly signal: AbortSignal;
}

/** How many copy records of a name are searched for its owner. */
const copiesReadMax = 1_000;

export class Owners {
  readonly #store: Store;
  readonly #sides: Sides;
  readonly #unused = new WeakMap<AbortSignal, Map<string, Promise<boolean>>>();
  /** The sources of the last execution that copied something, by destination. */
  #lastSources: Promise<ReadonlyMap<string, RepositoryName>> | null = null;

  constructor(store: Store, sides: Sides) {
    this.#store = store;
    this.#sides = sides;
  }

  /** Fails if the destination belongs to another repository. */
  async check(source: RepositoryName, lookup: Lookup): Attempted<null> {
    if (!flattens(this.#sides.policy)) return ok(null);
    const { destination } = lookup;
    const owner = (await this.#stored(destination)) ?? (await this.#earlierOwner(destination));
    return await this.#judge(source, owner, lookup);
  }

  /** Like `check`, but makes the source the owner of a free name. Call it before the first write. */
  async claim(source: RepositoryName, lookup: Lookup, lease: PolicyLease): Attempted<null> {
    const { policy } = this.#sides;
    if (!flattens(policy)) return ok(null);
    const { destination } = lookup;
    const stored = await this.#stored(destination);
    if (stored === source) return ok(null);
    const owner = stored ?? (await this.#earlierOwner(destination));
    const judged = await this.#judge(source, owner, lookup);
    const next = judged.ok || owner === null ? source : owner;
    if (next === stored) return judged;
    const id = { policy: policy.id, repository: destination };
    const winner = await lease.write(async (transaction) => {
      const current = (await policyOwners.get(transaction, id))?.source ?? null;
      if (current !== null && current !== stored) return current;
      policyOwners.put(transaction, id, { source: next });
      return next;
    });
    return winner === source ? ok(null) : taken(destination, winner);
  }

  async #stored(repository: RepositoryName): Promise<RepositoryName | null> {
    const id = { policy: this.#sides.policy.id, repository };
    return (await withSnapshot(this.#store, (at) => policyOwners.get(at, id)))?.source ?? null;
  }

  async #judge(
    source: RepositoryName,
    owner: RepositoryName | null,
    lookup: Lookup,
  ): Attempted<null> {
    const { destination } = lookup;
    if (owner === null || owner === source || !this.#sends(owner, destination)) return ok(null);
    return (await this.#isUnused(owner, lookup)) ? ok(null) : taken(destination, owner);
  }

  #sends(source: RepositoryName, destination: string): boolean {
    const name = destinationOf(this.#sides.policy, source);
    return name.ok && name.value === destination && this.#sides.filters.repository(source);
  }

  #isUnused(owner: RepositoryName, { destination, remote, signal }: Lookup): Promise<boolean> {
    const known = this.#unused.get(signal) ?? new Map<string, Promise<boolean>>();
    const find = async () => {
      try {
        return (
          (await hasNoTags(this.#sides.source(remote, owner), signal)) &&
          (await hasNoTags(this.#sides.destination(remote, destination), signal))
        );
      } catch (error) {
        known.delete(owner);
        throw error;
      }
    };
    const isUnused = known.get(owner) ?? find();
    this.#unused.set(signal, known.set(owner, isUnused));
    return isUnused;
  }

  /** Finds the owner of a name that was written without a record, as releases up to 0.6.0 did. */
  async #earlierOwner(destination: RepositoryName): Promise<RepositoryName | null> {
    if (this.#sides.policy.direction === "push") {
      const copied = await withSnapshot(this.#store, (at) => this.#copiedFrom(at, destination));
      if (copied !== null) return copied;
    }
    this.#lastSources ??= withSnapshot(this.#store, (at) => this.#readLastSources(at)).catch(
      (error: unknown) => {
        this.#lastSources = null;
        throw error;
      },
    );
    return (await this.#lastSources).get(destination) ?? null;
  }

  async #copiedFrom(reader: Reader, repository: RepositoryName): Promise<RepositoryName | null> {
    const range = policyCopies.range({ policy: this.#sides.policy.id, repository });
    const sources = new Set<RepositoryName>();
    let count = 0;
    for await (const copy of scanValues(reader, policyCopies, range, { skipsDamaged: true })) {
      if (!isRepaired(copy)) sources.add(copy.source);
      if (++count === copiesReadMax) break;
    }
    for (const source of [...sources].sort()) {
      if (this.#sends(source, repository) && (await findRepository(reader, source))) return source;
    }
    return null;
  }

  async #readLastSources(reader: Reader): Promise<Map<string, RepositoryName>> {
    const executions = await listExecutions(reader, this.#sides.policy.id, { index: "all" });
    const last = executions.find(({ status, succeed }) => status !== "InProgress" && succeed > 0);
    const tasks = last === undefined ? [] : await listTasks(reader, last.id);
    const sources = new Map<string, RepositoryName>();
    // A task that has failed may still have copied some of its tags.
    for (const wanted of ["Succeed", "Failed"]) {
      for (const { status, operation, sourceRepository, destinationRepository: name } of tasks) {
        const source = sourceRepository as RepositoryName;
        const isCopy = status === wanted && operation === "copy";
        if (isCopy && !sources.has(name) && this.#sends(source, name)) sources.set(name, source);
      }
    }
    return sources;
  }
}

async function hasNoTags(repository: RemoteRepository, signal: AbortSignal): Promise<boolean> {
  const tags = await repository.listTags({ signal });
  return tags.ok ? tags.value.length === 0 : tags.error.code === "not-found";
}

function taken(destination: RepositoryName, owner: RepositoryName): Awaited<Attempted<null>> {
  const message =
    `${destination} already holds the copies of ${owner}; ` +
    "change the policy's flattening (--flatten none), or exclude one of the two repositories";
  return err({ code: "refused", status: 400, message });
}
