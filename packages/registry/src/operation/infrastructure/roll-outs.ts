// Reads the roll-outs of the built-in supernode and of those that run apart. Nothing is read until it is
// needed.

import { type Env, err, IoError, ok, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import {
  type ApiRollOut,
  type ApiRollOutDetail,
  type ApiRollOutNodePage,
  type ApiRollOutSupernode,
  arrayOf,
  rollOutDetailSchema,
  rollOutNodePageSchema,
  rollOutSchema,
} from "../../base/index.ts";
import type { Answer, Shape } from "./remote-supernode.ts";
import { cacheReports, type ReadReport } from "./report-cache.ts";
import type { RollOutNodeQuery } from "./roll-out-source.ts";
import { type MergedRollOut, mergeRollOuts, withOriginBytes } from "./roll-outs.core.ts";
import type { Infrastructure } from "./sources.ts";
import { createGather } from "./supernode-reads.ts";

/** The details and pages of nodes whose reads are shared between requests. */
const sharedReadsMax = 32;

export interface RollOutList {
  readonly rollOuts: readonly MergedRollOut[];
  readonly supernodes: readonly ApiRollOutSupernode[];
}

/** A value is null if the supernode has since dropped the roll-out. An error names the supernode. */
export interface RollOutReader {
  list(): Promise<RollOutList>;
  detail(listed: MergedRollOut): Promise<Result<ApiRollOutDetail | null, string>>;
  nodes(
    listed: MergedRollOut,
    query: RollOutNodeQuery,
  ): Promise<Result<ApiRollOutNodePage | null, string>>;
}

export function createRollOutReader(env: Env, sources: Infrastructure): RollOutReader {
  const { rollOuts: own, remoteSupernodes: remote } = sources;
  const reads = new BoundedCache<string, ReadReport<Answer<unknown>>>({ max: sharedReadsMax });

  async function ask<Body>(url: string, path: string, schema: Shape): Promise<Answer<Body>> {
    const { askSupernode } = await import("./remote-supernode.ts");
    const token = (await remote?.readToken()) ?? "";
    return askSupernode<Body>(env, new URL(path, url), { token, schema });
  }

  async function readOwner<Body>(
    url: string,
    path: string,
    schema: Shape,
  ): Promise<Result<Body | null, string>> {
    const read =
      reads.get(url + path) ?? cacheReports(env.clock, { read: () => ask(url, path, schema) });
    reads.set(url + path, read);
    const answer = await read();
    if (answer.ok && answer.value.state === "up") return ok(answer.value.body as Body | null);
    const cause = answer.ok ? "error" in answer.value && answer.value.error : answer.error;
    return err(`${url}: ${cause}`);
  }

  const gather = createGather(env.clock, remote?.urls ?? [], async (url) => {
    const answer = await ask<ApiRollOut[]>(url, "/roll-outs", arrayOf(rollOutSchema));
    if (answer.state !== "up" || answer.body !== null) return answer;
    throw new IoError("protocol", "the response is HTTP 404; is this its preheat port?");
  });

  return {
    async list() {
      const mine = own?.list({}) ?? [];
      const hasOwn =
        own !== undefined && (mine.length > 0 || sources.p2p.status().supernode !== undefined);
      const answers = (await gather({ hasOwn })).map(({ url, result }) => ({
        url,
        ...(result.ok ? result.value : { state: "down" as const, error: result.error }),
      }));
      const lists = answers.map((each) => ({
        url: each.url,
        rollOuts: (each.state === "up" && each.body) || [],
      }));
      const states = answers.map((each) =>
        each.state === "up" ? { url: each.url, state: each.state } : each,
      );
      return {
        rollOuts: mergeRollOuts([{ url: null, rollOuts: mine }, ...lists]),
        supernodes: hasOwn ? [{ state: "up" }, ...states] : states,
      };
    },
    async detail({ url, rollOut: { id }, elsewhereBytes }) {
      const path = `/roll-outs/${encodeURIComponent(id)}`;
      const found =
        url === null
          ? ok(own?.find(id) ?? null)
          : await readOwner<ApiRollOutDetail>(url, path, rollOutDetailSchema);
      return found.ok ? ok(found.value && withOriginBytes(found.value, elsewhereBytes)) : found;
    },
    async nodes({ url, rollOut: { id } }, query) {
      if (url === null) return ok(own?.nodes(id, query) ?? null);
      const search = new URLSearchParams();
      for (const [name, value] of Object.entries(query)) {
        if (value !== undefined) search.set(name, String(value));
      }
      const path = `/roll-outs/${encodeURIComponent(id)}/nodes?${search}`;
      return readOwner(url, path, rollOutNodePageSchema);
    },
  };
}
