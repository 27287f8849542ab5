import { deepEqual, equal } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import test from "node:test";
import type { ApiKvKey } from "@sampan/registry/schema";
import { restoreCommand, scanCommand } from "./commands.ts";

/** Returns the words that a shell makes of the command. */
function wordsOf(command: string | null): string[] {
  return execFileSync("sh", ["-c", `printf '%s\\n' ${command}`], { encoding: "utf8" })
    .trimEnd()
    .split("\n");
}

const scan = (start_key: ApiKvKey, end_key: ApiKvKey) =>
  wordsOf(scanCommand("http://pd:2379", { start_key, end_key, region_ids: [] })).slice(5);

test("a shell passes keys and names on unchanged", () => {
  const text = "it's $HOME; \\x00 *";
  deepEqual(scan({ text }, { text: "" }), ["--start", text]);
  const backup = { kind: "sampan" as const, name: text, ranges: [], full_backups: [] };
  deepEqual(wordsOf(restoreCommand(backup, null)).slice(3), [text, "--pd", "NEW_PD"]);
});

test("a scan covers the whole range if a key is cut or in another keyspace", () => {
  deepEqual(scan({ text: "ab…" }, { text: "ac…" }), ["--start", "ab"]);
  const shop = { keyspace_id: 2, keyspace: "shop" };
  const inShop = ["--keyspace", "shop", "--txn"];
  deepEqual(scan({ text: "b", ...shop }, { text: "a", keyspace_id: 3 }), [
    ...inShop,
    "--start",
    "b",
  ]);
  deepEqual(scan({ text: "" }, { text: "a", ...shop }), [...inShop, "--end", "a"]);
});

test("hidden keys give no scan", () => {
  equal(scanCommand("http://pd:2379", { region_ids: [2] }), null);
});
