import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Draft } from "../../proto/codec.ts";
import { Request, RequestType, Response } from "../../proto/coprocessor.ts";
import { DAGRequest, SelectResponse } from "../../proto/tipb.ts";
import { copied } from "../testing/store-world.ts";
import {
  columns,
  openTableStore,
  rangeOf,
  rowKey,
  scanOf,
  textsOf,
} from "./testing/table-store.ts";

/** Opens a table of ten rows, each of which holds its handle as text. */
async function openTable(t: TestContext) {
  const { store, context, prewrite, write } = await openTableStore(t);
  await write(
    10n,
    Array.from({ length: 10 }, (_, at) => [at, `${at}`]),
  );
  async function stream(draft: Draft<Request>): Promise<Response[]> {
    const request = { tp: RequestType.dag, data: scanOf(false), startTs: 100n, pagingSize: 3n };
    const requests = (async function* () {
      yield copied<Request>(Request, {
        ...request,
        context: context(),
        ranges: [rangeOf(0, 99)],
        ...draft,
      });
    })();
    const { signal } = new AbortController();
    const messages: Response[] = [];
    for await (const message of store.tikv.CoprocessorStream?.(requests, { signal }) ?? []) {
      messages.push(copied<Response>(Response, message));
    }
    return messages;
  }
  const pages = async (draft: Draft<Request>) =>
    (await stream(draft)).map((message) => textsOf(message).join(""));
  return { context, pages, prewrite, stream, write };
}

test("a stream returns each row of its ranges once, in either direction", async (t) => {
  const { pages } = await openTable(t);
  const ranges = [rangeOf(0, 2), rangeOf(3, 7), { start: rowKey(8) }];
  assert.deepEqual(await pages({ ranges }), ["013", "456", "89"]);
  assert.deepEqual(await pages({ ranges, data: scanOf(true) }), ["986", "543", "10"]);
});

test("a stream without rows still has one message", async (t) => {
  const { pages } = await openTable(t);
  for (const ranges of [[], [rangeOf(50, 60)]]) assert.deepEqual(await pages({ ranges }), [""]);
});

test("a limit counts the rows of the whole stream", async (t) => {
  const { pages } = await openTable(t);
  const data = scanOf(false, { tp: 5, limit: { limit: 4n } });
  assert.equal((await pages({ data })).join(""), "0123");
});

test("a stream reads at the DAG's own timestamp, and always in the default encoding", async (t) => {
  const { pages, write } = await openTable(t);
  await write(30n, [[0, "later"]]);
  const dag = { executors: [{ tblScan: { columns } }], outputOffsets: [1] };
  const data = DAGRequest.encode({ ...dag, encodeType: 1, startTsFallback: 20n });
  assert.deepEqual(await pages({ data, startTs: 0n, ranges: [rangeOf(0, 2)] }), ["01"]);
});

test("a stream that fails also says so in its data, which is all that the Java client reads", async (t) => {
  const { context, prewrite, stream } = await openTable(t);
  await prewrite(30n, [[7, "locked"]]);
  const failures = [
    [{}, "locked", /locked by transaction 30/],
    [{ context: { ...context(), regionId: 999n } }, "regionError", /^region error: /],
    [{ startTs: 0n }, "otherError", /no start_ts/],
    [{ data: Buffer.from([0x12, 9]) }, "otherError", /^malformed/],
    [{ tp: RequestType.analyze }, "otherError", /cannot be streamed/],
  ] as const;
  for (const [draft, field, says] of failures) {
    const last = (await stream(draft)).at(-1);
    assert.ok(last?.[field], field);
    const decoded = SelectResponse.decode(last.data);
    assert.match((decoded.ok && decoded.value.error?.msg) || "", says);
  }
});
