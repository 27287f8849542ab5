// Sends a project's blocks to a replica, or fetches those of a source or an upstream. Every process does
// that, and repeating it changes nothing.

import type { Env } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Store } from "@sampan/kv/txn";
import type { JsonApi, RemoteFailure } from "@sampan/oci/remote";
import {
  type ApiBlockPage,
  allRepositories,
  blockPageMax,
  withSnapshot,
} from "../../base/index.ts";
import { blocksOrigin, readBlocksRevision } from "../../content/index.ts";
import type { RegistryConnection } from "../registries/client.ts";
import { readListState, readPages } from "./pages.store.ts";
import { takePage } from "./receive.store.ts";

export interface Exchange {
  readonly remote: RegistryConnection;
  /** The project whose blocks travel. */
  readonly source: string;
  /** The start of the names of the repositories that get them. In a push, it is a project and a slash. */
  readonly prefix: string;
  readonly signal: AbortSignal;
}

/** An unchanged list is sent again after this time, because the replica may have lost it. */
const repeatMs = 30_000;
const pollMs = 10_000;
/** An unchanged list is fetched again after this time, because an image may have arrived since. */
const refetchMs = 600_000;
/** The wait for a registry that has no blocks, such as Harbor, or that refuses the login. */
const unsupportedMs = 300_000;
const rememberedMax = 10_000;
/** More than a full list needs. */
const pagesMax = blockPageMax;

interface Last {
  readonly state: string;
  /** The local revision after a fetch. If that has changed, a block may have been lost here. */
  readonly revision?: string;
  readonly dueMs: number;
  /** Until then, a fetch asks only whether the state has changed. */
  readonly freshUntilMs?: number;
  /** Why the blocks do not arrive, or empty. */
  readonly problem: string;
}

const isUnsupported = ({ status }: RemoteFailure): boolean => [401, 403, 404, 405].includes(status);

export class BlockSync {
  readonly #env: Env;
  readonly #store: Store;
  readonly #isPage: (json: unknown) => json is ApiBlockPage;
  readonly #last = new BoundedCache<string, Last>({ max: rememberedMax });

  constructor(env: Env, store: Store, isPage: (json: unknown) => json is ApiBlockPage) {
    this.#env = env;
    this.#store = store;
    this.#isPage = isPage;
  }

  /** Lists why blocks did not arrive in the exchanges that this process still makes. */
  problems(): string[] {
    const sinceMs = this.#env.clock.monotonic() - unsupportedMs;
    return this.#last
      .entries()
      .flatMap(([, { problem, dueMs }]) => (dueMs > sinceMs && problem) || []);
  }

  async push({ remote, source, prefix, signal }: Exchange): Promise<void> {
    const key = `push ${remote.registry.url} ${source} ${prefix}`;
    const last = this.#last.get(key);
    // An administrator has chosen the replica, and only its administrators see the foreign digests.
    const view = { project: source, repositories: allRepositories, hasForeign: true };
    const due = await withSnapshot(this.#store, async (reader) => {
      const [{ state }, origin] = await Promise.all([
        readListState(reader, view),
        blocksOrigin.get(reader, null),
      ]);
      const isSent = last?.state === state && this.#env.clock.monotonic() < last.dueMs;
      if (origin === null || isSent) return null;
      return { state, origin: `${origin.id}/${source}`, pages: await readPages(reader, view) };
    });
    if (due === null || remote.harborApi === undefined) return;
    const { state, origin } = due;
    const project = prefix.slice(0, -1);
    let problem = "";
    for (const page of due.pages) {
      const body = { project_name: project, origin, page };
      const path = "/api/v2.0/replication/blocks";
      const sent = await remote.harborApi.call({ method: "PUT", path, body, signal });
      if (sent.ok) continue;
      // A refused login has a finding of its own, and Harbor can do nothing about blocks.
      if (!isUnsupported(sent.error))
        problem = `project ${project} at ${remote.registry.name} refuses them: ${sent.error.message}`;
      // A replica whose share is full still applies the undos of the later pages.
      if (sent.error.status !== 412) break;
    }
    this.#last.set(key, { state, problem, dueMs: this.#env.clock.monotonic() + repeatMs });
  }

  async pull(exchange: Exchange): Promise<void> {
    const { remote, source, prefix } = exchange;
    const key = `pull ${remote.registry.id} ${remote.registry.url} ${source} ${prefix}`;
    const last = this.#last.get(key);
    if (remote.harborApi === undefined || this.#env.clock.monotonic() < (last?.dueMs ?? 0)) return;
    const revision = await withSnapshot(this.#store, readBlocksRevision);
    const nowMs = this.#env.clock.monotonic();
    const freshUntilMs = last?.freshUntilMs ?? 0;
    const unless = last?.revision === revision && nowMs < freshUntilMs ? last.state : null;
    const { state, cause, waitMs } = await this.#fetch(exchange, remote.harborApi, unless);
    this.#last.set(key, {
      state: state ?? "",
      ...(state !== undefined && { revision }),
      freshUntilMs: state === unless ? freshUntilMs : nowMs + refetchMs,
      problem: cause
        ? `those of project ${source} in registry ${remote.registry.name} do not apply here: ${cause}`
        : "",
      dueMs: this.#env.clock.monotonic() + (waitMs ?? pollMs),
    });
  }

  async #fetch(
    { remote, source, prefix, signal }: Exchange,
    api: JsonApi,
    unless: string | null,
  ): Promise<{ readonly state?: string; readonly cause?: string; readonly waitMs?: number }> {
    // The ID stays if the endpoint is renamed, so that its undo still finds the block.
    const sender = {
      source: `registry ${remote.registry.id}`,
      actor: "replication",
      prefix,
      origin: source,
    };
    let state: string | undefined;
    let full: string | undefined;
    for (let [after, pages] = ["", 0]; pages < pagesMax; pages++) {
      const query = new URLSearchParams(pages === 0 && unless !== null ? { unless } : { after });
      const path = `/api/v2.0/projects/${source}/blocks?${query}`;
      const read = await api.call({ method: "GET", path, signal });
      // The source may have deleted the project, and its last blocks then stay.
      if (!read.ok)
        return isUnsupported(read.error)
          ? { waitMs: unsupportedMs }
          : { cause: read.error.message };
      const page = read.value;
      if (!this.#isPage(page) || page.after !== after)
        return { cause: "the response is no list of blocks" };
      // If the list changes between two pages, the next poll fetches it again.
      state ??= page.state;
      if (page.blocks.length > 0 || !page.only_adds) {
        const taken = await takePage(this.#env, this.#store, sender, page);
        if (!taken.ok) {
          if (taken.error.code !== "full") return { cause: "the metadata store is busy" };
          // The later pages may have undos.
          full ??= taken.error.message;
        }
      }
      if (page.until === "") return full === undefined ? { state } : { cause: full };
      after = page.until;
    }
    return { cause: `the list has over ${pagesMax} pages` };
  }
}
