import { deepEqual } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import test from "node:test";
import type { ApiKvHeatRange, ApiKvKey } from "@sampan/registry/schema";
import { restoreCommand, scansOf } from "./commands.ts";

/** Returns the words that a shell makes of the command. */
function wordsOf(command: string): string[] {
  return execFileSync("sh", ["-c", `printf '%s\\n' ${command}`], { encoding: "utf8" })
    .trimEnd()
    .split("\n");
}

const scans = (start_key: ApiKvKey, end_key: ApiKvKey, keyspaces?: ApiKvHeatRange["keyspaces"]) =>
  scansOf("http://pd:2379", { start_key, end_key, keyspaces, region_ids: [] }).map(({ command }) =>
    wordsOf(command).slice(5),
  );

test("a shell passes keys and names on unchanged", () => {
  const text = "it's $HOME; \\x00 *";
  deepEqual(scans({ text }, { text: "" }), [["--start", text]]);
  const backup = { kind: "sampan" as const, name: text, ranges: [], full_backups: [] };
  deepEqual(wordsOf(restoreCommand(backup, null)).slice(3), [text, "--pd", "NEW_PD"]);
});

test("a scan covers the whole range if a key is cut", () => {
  deepEqual(scans({ text: "ab…" }, { text: "ac…" }), [["--start", "ab"]]);
});

test("a range has a scan for each keyspace that it overlaps", () => {
  const lines = (...range: Parameters<typeof scans>) =>
    scans(...range).map((words) => words.join(" "));
  const shop = { keyspace_id: 2, keyspace: "shop" };
  const known = [
    { id: 2, name: "shop", raw: true },
    { id: 0, name: "DEFAULT", raw: false },
  ];
  deepEqual(lines({ text: "b", ...shop, raw: true }, { text: "a", keyspace_id: 1 }, known), [
    "--keyspace shop --raw --start b",
    "--keyspace DEFAULT --txn",
    "--keyspace KEYSPACE --txn --end a",
  ]);
  deepEqual(lines({ text: "" }, { text: "a", ...shop }), ["--keyspace shop --txn --end a"]);
  deepEqual(lines({ text: "b", ...shop }, { text: "", keyspace_id: 3 }), [
    "--keyspace shop --txn --start b",
  ]);
});

test("hidden keys give no scan", () => {
  deepEqual(scansOf("http://pd:2379", { region_ids: [2] }), []);
});
