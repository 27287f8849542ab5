// Replays requests that a real TiDB sent. When they were recorded, TiDB computed the same rows without
// pushdown, or got them from TiKV. `npm run clients -- tidb record` records them again.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { Request } from "../proto/coprocessor.ts";
import { Op } from "../proto/kvrpcpb.ts";
import { SelectResponse } from "../proto/tipb/select.ts";
import { openTableStore } from "./coprocessor/testing/table-store.ts";
import { call } from "./testing/store-world.ts";

/** All bytes are in base64. */
interface Recording {
  readonly pairs: readonly (readonly [key: string, value: string])[];
  readonly calls: readonly {
    readonly sql: string;
    readonly request: string;
    readonly reply: string;
  }[];
}

const folder = new URL("../../src/store/testdata/", import.meta.url);
const bytesOf = (text: string): Buffer => Buffer.from(text, "base64");

/** Leaves out the execution summaries, which hold times. */
function resultOf(data: Uint8Array): object {
  const reply = SelectResponse.decode(data);
  assert.ok(reply.ok);
  const { error, chunks, encodeType } = reply.value;
  return {
    error,
    encodeType,
    rows: chunks.map((chunk) => Buffer.from(chunk.rowsData).toString("hex")).join(""),
  };
}

for (const name of readdirSync(folder).filter((each) => each.endsWith(".json.gz"))) {
  test(`the requests in ${name} get the recorded rows`, (t) => replay(new URL(name, folder), t));
}

async function replay(file: URL, t: TestContext): Promise<void> {
  const { store, context: contextOf } = await openTableStore(t);
  const { pairs, calls }: Recording = JSON.parse(gunzipSync(readFileSync(file)).toString());
  assert.ok(calls.length > 0);
  const context = contextOf();
  const mutations = pairs.map(([key, value]) => ({
    op: Op.put,
    key: bytesOf(key),
    value: bytesOf(value),
  }));
  const keys = mutations.map(({ key }) => key);
  const transaction = { context, startVersion: 10n };
  await call(store, "KvPrewrite", { ...transaction, mutations, primaryLock: keys[0] });
  assert.equal(
    (await call(store, "KvCommit", { ...transaction, keys, commitVersion: 11n })).error,
    null,
  );

  for (const { sql, request, reply } of calls) {
    const decoded = Request.decode(bytesOf(request));
    assert.ok(decoded.ok);
    const { data, otherError } = await call(store, "Coprocessor", {
      ...decoded.value,
      context,
      startTs: 12n,
    });
    assert.deepEqual(
      { sql, otherError, ...resultOf(data) },
      { sql, otherError: "", ...resultOf(bytesOf(reply)) },
    );
  }
}
