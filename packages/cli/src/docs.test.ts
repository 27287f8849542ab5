import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import type { Command } from "commander";
import { createProgram, main } from "./main.ts";
import { renderCommands } from "./reference.ts";
import { createTestTerminal } from "./testing/terminal.ts";

async function docs(...words: string[]) {
  const terminal = createTestTerminal();
  const code = await main(["docs", ...words], terminal);
  return { code, output: terminal.output(), errors: terminal.errors() };
}

test("a page is found by its name, its path or a link to it", async () => {
  for (const page of ["backup", "docs/guides/backup.md", "../guides/Backup.md#no-such-section"]) {
    const { code, output } = await docs(page);
    equal(code, 0, page);
    match(output, /^# .*sampan backup create/s, page);
  }
});

test("a guide and a reference page with one name are selected by their folder", async () => {
  match((await docs("scanning")).output, /^# Scan images/);
  for (const page of ["reference/scanning", "../reference/scanning.md"]) {
    match((await docs(page)).output, /^# Scanning\n/, page);
  }
});

test("the list follows the index, which has every page", async () => {
  const rows = (await docs()).output.trim().split("\n").slice(1);
  match(rows[0] ?? "", /^install +Install Sampan$/);
  ok(rows.some((row) => row.startsWith("reference/scanning ")));
  const headings = rows.map((row) => row.replace(/^\S+ +/, "# "));
  const unlisted = [...readManual()].filter(
    ([, text]) => !headings.some((heading) => text.startsWith(`${heading}\n`)),
  );
  deepEqual(
    unlisted.map(([path]) => path),
    [],
  );
});

test("a link to a section prints only that section", async () => {
  const { output } = await docs("../guides/backup.md#schedule-backups");
  deepEqual(output.match(/^## .*/gm), ["## Schedule backups"]);
});

test("a search shows the answer, and the command that prints its section", async () => {
  for (const [query, answer] of [
    ["I forgot the admin password", "sampan user reset-password admin"],
    [
      'Get "https://10.1.2.3/v2/": http: server gave HTTP response to HTTPS client',
      "--tls-verify=false",
    ],
    ["PITR without TiDB", "--continuous"],
    ["undo accidental DELETE in tidb", "FLASHBACK CLUSTER"],
    ["require 2FA", "second_factor_required"],
    ["database dump leaked", "sampan keys rotate sealing --revoke"],
    ["air-gapped scanning", "--advisory-feed"],
    ["migrate from harbor", "One command copies a Harbor"],
    ["garbage collection", "--gc-grace"],
    ["--reserve-space", "--reserve-space"],
  ] as const) {
    const { output } = await docs(...query.split(" "));
    ok(output.includes(answer), output);
    const [, target = ""] = /\(sampan docs (\S+)\)/.exec(output) ?? [];
    ok((await docs(target)).output.includes(answer), target);
  }
});

test("a message that ends in the name of a page is searched for", async () => {
  match(
    (await docs("the data directory is in use: /srv/registry")).output,
    /docs troubleshooting#/,
  );
});

test("a search without a result is a usage error, and no other file is read", async () => {
  match((await docs("replicaiton")).errors, /did you mean replication\?/);
  for (const page of ["../../README.md", "/etc/motd.md", "", "(*", "the"]) {
    const { code, output } = await docs(page);
    deepEqual([code, output], [2, ""], page);
  }
});

test("every page that the help names is listed", async () => {
  const help = renderCommands(createProgram(createTestTerminal()));
  const named = [...help.matchAll(/`sampan docs ([\w-]+)`/g)].map(([, page]) => page);
  const { output } = await docs();
  ok(named.length > 3);
  for (const page of named) match(output, new RegExp(`^${page} +\\S`, "m"));
});

test("every command line in the manual names a real command and real flags", () => {
  const program = createProgram(createTestTerminal());
  const lines = [...readManual()]
    .filter(([, text]) => !text.includes("<!-- Generated"))
    .flatMap(([path, text]) => commandLines(text).map((line) => ({ path, line })));
  ok(lines.length > 200);
  deepEqual(
    lines.flatMap(({ path, line }) =>
      unknownWords(program, line).map((word) => `${path}: ${word}`),
    ),
    [],
  );
});

test("the units and the chart's notes use only the commands and flags that the help shows", () => {
  const program = createProgram(createTestTerminal());
  for (const folder of ["deploy/systemd", "charts/sampan/templates"]) {
    const root = new URL(`../../../${folder}/`, import.meta.url);
    const lines = readdirSync(root, { recursive: true, encoding: "utf8" })
      .filter((path) => /\.(service|tpl|txt)$/.test(path))
      .map((path) => readFileSync(new URL(path, root), "utf8").replace(/\\\n\s*/g, ""))
      // Helm drops the white space before `{{-`, so a flag on such a line continues the command.
      .map((text) => text.replace(/\s*\{\{- if .*?\}\}(?= --)/g, "").replace(/\{\{.*?\}\}/g, "X"))
      .flatMap((text) => commandLines(`\`\`\`\n${text.replace(/^Exec\w+=\S+/gm, "")}\`\`\``));
    ok(lines.length > 0, folder);
    deepEqual(
      lines.flatMap((line) => unknownWords(program, line)),
      [],
      folder,
    );
  }
});

test("a wrong command or flag in a page is found", () => {
  const program = createProgram(createTestTerminal());
  const page = [
    "Run `sampan project gone`.",
    "```sh",
    "sudo sampan agent setup containerd --undo \\",
    "  --gone=1   # --comment",
    "dfget URL -O file --lost | sort --other",
    "```",
  ].join("\n");
  deepEqual(
    commandLines(page).flatMap((line) => unknownWords(program, line)),
    ["--gone", "--lost", "gone"],
  );
});

/** Maps paths such as `guides/backup.md` to their text. */
function readManual(): Map<string, string> {
  const root = new URL("../../../docs/", import.meta.url);
  const paths = ["guides", "reference"].flatMap((folder) =>
    readdirSync(new URL(folder, root)).map((file) => `${folder}/${file}`),
  );
  return new Map(paths.map((path) => [path, readFileSync(new URL(path, root), "utf8")]));
}

/** Returns the arguments of each `sampan` or `dfget` call in a page's code blocks and quotes. */
function commandLines(page: string): string[] {
  const block = /```\w*\n(.*?)```/gs;
  const code = [...page.matchAll(block), ...page.replace(block, "").matchAll(/`([^`]+)`/g)];
  const call = /(?:^ *(?:sudo (?:-u \w+ )?)?| -- )(sampan|dfget) ([^#|<>\n]*)/gm;
  return code
    .flatMap(([, text = ""]) => [...text.replaceAll("\\\n", " ").matchAll(call)])
    .map(([, name, args = ""]) => (name === "dfget" ? `get ${args}` : args));
}

function unknownWords(program: Command, line: string): string[] {
  let command = program;
  const flags = ["--help", "--version"];
  const unknown: string[] = [];
  for (const word of line.trim().split(/\s+/)) {
    if (word.startsWith("-")) {
      const [flag = ""] = word.split("=");
      if (!flags.includes(flag)) unknown.push(flag);
    } else if (command.commands.length > 0 && /^[a-z]/.test(word)) {
      const next = command.commands.find((each) => [each.name(), ...each.aliases()].includes(word));
      if (next === undefined) return [word];
      command = next;
      // A hidden long flag is another tool's spelling, which the manual must not teach.
      for (const { short = "", long = "", hidden } of next.options) {
        flags.push(short, hidden ? "" : long);
      }
    }
  }
  return unknown;
}
