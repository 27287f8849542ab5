// `sampan search`: finds projects and repositories by a part of their name.

import type { ApiSearch } from "@sampan/registry/schema";
import { printable, printJson, printTable } from "../output.ts";
import { withoutHost } from "./client/names.ts";
import { api, withQuery } from "./client/paths.ts";
import { verb } from "./client/verb.ts";

/** The server returns at most this many results of each kind. */
const foundMax = 1_000;

export const searchVerb = verb({
  name: "search",
  words: { "<TEXT>": "a part of a name; a host, tag or digest in it is ignored" },
  description: "Search projects and repositories by name.",
  quiet: "the names",
  examples: ["sampan search nginx"],
  async run({ server, terminal, options }, text) {
    const q = withoutHost(text, server.url)
      .replace(/[:@].*/, "")
      .toLowerCase();
    const found = (await server.demand("GET", withQuery(api`/search`, { q }))).body as ApiSearch;
    const access = (isPublic: boolean): string => (isPublic ? "public" : "private");
    const rows = [
      ...found.project.map(({ name, metadata }) => [
        name,
        "project",
        access(metadata.public === "true"),
        "-",
      ]),
      ...found.repository.map((each) => [
        each.repository_name,
        "repository",
        access(each.project_public),
        String(each.artifact_count),
      ]),
    ];
    if (options.json === true) printJson(terminal, found);
    else if (options.quiet === true)
      for (const [name = ""] of rows) terminal.out(`${printable(name)}\n`);
    else if (rows.length > 0) printTable(terminal, ["NAME", "KIND", "ACCESS", "ARTIFACTS"], rows);
    else terminal.err(`no project or repository that you can see matches ${JSON.stringify(q)}\n`);
    if (Math.max(found.project.length, found.repository.length) >= foundMax) {
      terminal.err(`only the first ${foundMax} matches are shown; use a longer text\n`);
    }
  },
});
