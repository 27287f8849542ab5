// `sampan access`: the report of which accounts can do what.

import { type ApiAccessRow, accessCsvHeader, accessCsvLine } from "@sampan/registry/schema";
import { rejectUnused } from "../input.ts";
import { pagesOf, printRows } from "./client/lists.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Noun, verb } from "./client/verb.ts";

const report = verb<{ project?: string; csv?: boolean }>({
  name: "report",
  description:
    "List what each user, group, token and robot can do. Each row is one source of access.",
  options: [
    { flags: "--project <PROJECT>", means: "list only the access to this project" },
    { flags: "--csv", means: "print CSV for a spreadsheet" },
  ],
  notes: "Only administrators can run it. --csv and --json include every permission.",
  examples: ["sampan access report --project team-a", "sampan access report --csv > access.csv"],
  async run(call) {
    const { project, csv, json } = call.options;
    if (json === true) rejectUnused({ "--csv": csv }, "with --json");
    const pages = pagesOf(call.server, "GET /access-report", { query: { project } });
    if (csv === true) {
      // A refused request prints no header, which would look like an empty report.
      let header = accessCsvHeader();
      for await (const page of pages) {
        call.terminal.out(header + page.map(accessCsvLine).join(""));
        header = "";
      }
      return;
    }
    await printRows(call, pages, {
      plural: "accounts",
      name: (row) => row.name,
      columns: {
        TYPE: (row) => row.type,
        NAME: (row) => row.name,
        STATE: (row) => row.state,
        PROJECT: ({ project, repositories }) =>
          repositories ? `${project} (${repositories.join(" ")})` : project,
        CAN: summaryOf,
        THROUGH: ({ via, group }) => (group === undefined ? via : `group ${group}`),
        ROLE: ({ via, role }) => (via === "administrator" ? via : role),
        CREATOR: (row) => (row.creator_inactive ? `${row.creator} (inactive)` : row.creator),
        "LAST USED": (row) => row.last_used_at?.slice(0, 10),
        EXPIRES: (row) => wholeSeconds(row.expires_at),
      },
    });
  },
});

function summaryOf({ actions = [], permissions = [] }: Partial<ApiAccessRow>): string {
  if (permissions.length <= 1 && actions.length === 0) return permissions.join("");
  const count = permissions.length > 1 ? `(${permissions.length} permissions)` : "";
  return `${actions.join(",")} ${count}`.trim();
}

export const accessNoun: Noun = {
  name: "access",
  description: "Review access to projects.",
  verbs: [report],
};
