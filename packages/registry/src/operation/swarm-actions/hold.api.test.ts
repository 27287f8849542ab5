// A copy of the metadata must not act on the swarm or the backups of its original.

import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { admin } from "../../access/api/testing/api-world.ts";
import { withRegistry } from "../../access/api/testing/matrix-world.ts";
import { copyRecord } from "../../meta.ts";

test("a copy refuses a preheat and a backup, and names the command that ends the hold", () =>
  withRegistry(async ({ store, send }) => {
    const refusalOf = async (path: string, body: string | null): Promise<string> => {
      const reply = await send({ method: "POST", path: `/api/v2.0/system/${path}`, body }, admin);
      equal(reply.status, 412, reply.text);
      return reply.text;
    };
    const image = JSON.stringify({ repository: "library/app", tag: "v1" });
    match(await refusalOf("p2p/preheats", image), /has no supernode/);
    match(await refusalOf("backups/runs", null), /none is scheduled/);
    await store.transact(async (transaction) =>
      copyRecord.put(transaction, null, { kind: "found" }),
    );
    match(await refusalOf("p2p/preheats", image), /on hold until `sampan /);
    match(await refusalOf("backups/runs", null), /on hold until `sampan /);
  }));
