import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { searchManual } from "./docs-search.ts";
import { extractSection } from "./docs-sections.ts";

function search(text: string, query: string) {
  return searchManual([{ name: "page", text, weight: 1 }], query);
}

test("a long table is cut to its matching row, without the targets of links", () => {
  const others = "| Something else | Wait. |\n".repeat(50);
  const start = "# Help\n\n## Errors\n\n| Symptom | Remedy |\n|---|---|\n";
  const page = `${start}${others}| Quota exceeded | [Raise it](a.md). |\n`;
  deepEqual(search(page, "exceeding quotas"), [
    {
      target: "page#errors",
      title: "Help > Errors",
      excerpt: "…\n| Symptom | Remedy |\n| Quota exceeded | Raise it. |",
    },
  ]);
});

test("words in the order of the query rank first", () => {
  const page = "# Help\n## One\nfull disk\n## Two\ndisk full\n";
  equal(search(page, "full disk")[0]?.target, "page#one");
  equal(search(page, "the disk is full")[0]?.target, "page#two");
});

test("the address in a message does not match an example", () => {
  const page = "# Help\n## One\nOpen 127.0.0.1:8080.\n## Two\nIt was refused.\n";
  deepEqual(
    search(page, "127.0.0.1:8080: refused").map(({ target }) => target),
    ["page#two"],
  );
});

test("a section includes its subsections and shell comments, and a repeated heading is numbered", () => {
  const first = "## Run\n```sh\n# comment\n```\n### More\ntext\n";
  const page = `# Help\n${first}## Run\nagain\n`;
  equal(extractSection(page, "run"), first);
  equal(extractSection(page, "run-1"), "## Run\nagain\n");
  equal(extractSection(page, "comment"), null);
});
