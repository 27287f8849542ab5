// The empty clusters that a log is restored into. Only one runs at a time.

import { cp, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { createEnds } from "../../suite.ts";
import { type Br, createBr } from "../br-program.ts";
import { openSession, type Site, startNodes, startTidb } from "../servers.ts";
import type { Session } from "../sql.ts";

export interface Target {
  readonly pd: string;
  readonly br: Br;
  readonly sql: Session;
}

/** Returns a site in a new folder, whose servers can be stopped before the others. */
export async function openSubsite(
  name: string,
  outer: Site,
): Promise<Site & { stop(): Promise<void> }> {
  const ends = createEnds();
  outer.atEnd(ends.run);
  return { folder: await mkdtemp(join(outer.folder, `${name}-`)), atEnd: ends.add, stop: ends.run };
}

type Work = (target: Target) => Promise<void>;

/** TiDB's first start is slow, so single nodes are copies of one on which it has run. */
export function createTargets(outer: Site): (nodes: number, work: Work) => Promise<void> {
  /** Returns the data directory. */
  const run = async (nodes: number, original: string | null, work: Work): Promise<string> => {
    const site = await openSubsite("target", outer);
    const data = join(site.folder, "store");
    try {
      if (original !== null) await cp(original, data, { recursive: true });
      const { pd } = await startNodes(nodes, site);
      const sql = await openSession(await startTidb({ pd }, site), site);
      await work({ pd, sql, br: createBr(pd, site) });
      return data;
    } finally {
      await site.stop();
    }
  };
  let emptyNode: string | null = null;
  return async (nodes, work) => {
    emptyNode ??= await run(1, null, async () => {});
    await run(nodes, nodes === 1 ? emptyNode : null, work);
  };
}
