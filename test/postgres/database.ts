// A database whose address stays the same through restarts and failovers.

import type { TestContext } from "node:test";
import { startPostgres, startRelay, type TestPostgres } from "@sampan/kv/postgres/testing";
import { waitFor } from "../harness/wait.ts";

export async function startDatabase(t: TestContext) {
  const first = await startPostgres();
  t.after(() => first.close());
  const relay = await startRelay(first.port);
  t.after(() => relay.close());
  let primary = first;
  return {
    url: (await first.createDatabase()).replace(`:${first.port}`, `:${relay.port}`),
    async addStandby(): Promise<TestPostgres> {
      const standby = await startPostgres({ standbyOf: primary });
      t.after(() => standby.close());
      const streaming = "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'";
      await waitFor("the standby", async () => (await primary.query(streaming)).length > 0);
      return standby;
    },
    async restart(whileDown: () => void): Promise<void> {
      await primary.stop();
      whileDown();
      await primary.restart();
    },
    /** A primary that stops cleanly first sends all commits to a running standby. */
    async failOver(
      standby: TestPostgres,
      end: "stop" | "kill",
      whileDown?: () => void,
    ): Promise<void> {
      await primary[end]();
      await primary.close();
      whileDown?.();
      await standby.restart();
      relay.redirect(standby.port);
      await standby.query("SELECT pg_promote()");
      primary = standby;
    },
  };
}
