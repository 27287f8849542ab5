import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestTerminal } from "../testing/terminal.ts";
import { openEntryList } from "./entry-list.ts";

const large = 300_000;
const entries = [10, large, large, 1].map((bytes, at) => {
  return { key: Buffer.from(`k${at}`), value: Buffer.alloc(bytes, at === 2 ? 0xff : "v") };
});

test("a scan prints large values at once, and waits for their reader", async () => {
  const terminal = createTestTerminal();
  const printedLines: number[] = [];
  const flush = async () => void printedLines.push(terminal.output().split("\n").length - 1);
  const list = openEntryList({ ...terminal, flush }, {});
  for (const entry of entries) await list.add(entry);
  list.end();
  assert.deepEqual(printedLines, [3, 4]);
  const values = ["v".repeat(10), "v".repeat(large), "\\xff".repeat(large), "v"];
  const rows = values.map((value, at) => `k${at}    ${value}\n`);
  assert.ok(terminal.output() === `KEY   VALUE\n${rows.join("")}`);
});

test("a row ends where its value ends, also after wide keys and in hexadecimal", async () => {
  const pairs = Object.entries({ 小舟舟: "a ", empty: "", k: "é\n" });
  const tables = [
    { hex: false, text: "KEY      VALUE\n小舟舟   a \nempty\nk        é\\x0a\n" },
    { hex: true, text: "KEY VALUE\ne5b08fe8889fe8889f 6120\n656d707479\n6b c3a90a\n" },
  ];
  for (const { hex, text } of tables) {
    const terminal = createTestTerminal();
    const list = openEntryList(terminal, { hex });
    for (const [key, value] of pairs)
      await list.add({ key: Buffer.from(key), value: Buffer.from(value) });
    list.end();
    assert.equal(hex ? terminal.output().replace(/ +/g, " ") : terminal.output(), text);
  }
});

test("the JSON of a scan is one array, however many batches it takes", async () => {
  for (let count = 0; count <= entries.length; count++) {
    const terminal = createTestTerminal();
    const list = openEntryList(terminal, { json: true });
    for (const entry of entries.slice(0, count)) await list.add(entry);
    list.end();
    const expected = entries.slice(0, count).map(({ key, value }, at) => {
      return {
        key: `${key}`,
        ...(at === 2 ? { hex: value.toString("hex") } : { value: `${value}` }),
      };
    });
    assert.ok(terminal.output() === `${JSON.stringify(expected, null, 2)}\n`);
  }
});
