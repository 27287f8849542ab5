import assert from "node:assert/strict";
import test from "node:test";
import type { Entry, Store } from "@sampan/kv/txn";
import { under } from "./keys.ts";
import { scanPages } from "./scan-pages.ts";
import { oneSnapshot, snapshotPerRead } from "./snapshot.ts";
import { withMeta } from "./testing/meta-world.ts";

const range = under("T");

function put(store: Store, names: string): Promise<unknown> {
  return store.transact(async (transaction) => {
    for (const name of names) transaction.put(Buffer.from(`T${name}`), Buffer.from(name));
  });
}

async function namesIn(
  pages: AsyncIterable<Entry[]>,
  afterPage?: () => unknown,
): Promise<string[]> {
  const names: string[] = [];
  for await (const page of pages) {
    names.push(Buffer.concat(page.map(({ value }) => value)).toString());
    await afterPage?.();
  }
  return names;
}

test("a scan yields each entry once, in either direction, and no empty page", () =>
  withMeta({}, async ({ store }) => {
    const scan = (limit: number, reverse: boolean) =>
      namesIn(scanPages(snapshotPerRead(store), range, { limit, reverse }));
    assert.deepEqual(await scan(2, false), []);
    await put(store, "abcd");
    assert.deepEqual(await scan(2, false), ["ab", "cd"]);
    assert.deepEqual(await scan(3, true), ["dcb", "a"]);
  }));

test("only a scan with a snapshot for each page sees later writes", () =>
  withMeta({}, async ({ store, read }) => {
    await put(store, "abc");
    const fixed = await read((reader) =>
      namesIn(scanPages(oneSnapshot(reader), range, { limit: 2 }), () => put(store, "d")),
    );
    assert.deepEqual(fixed, ["ab", "c"]);
    const pages = scanPages(snapshotPerRead(store), range, { limit: 2 });
    assert.deepEqual(await namesIn(pages, () => put(store, "e")), ["ab", "cd", "e"]);
  }));

test("an aborted scan ends before its next page", () =>
  withMeta({}, async ({ store }) => {
    await put(store, "abc");
    const stop = new AbortController();
    const pages = scanPages(snapshotPerRead(store), range, { limit: 2, signal: stop.signal });
    assert.deepEqual(await namesIn(pages, () => stop.abort()), ["ab"]);
  }));
