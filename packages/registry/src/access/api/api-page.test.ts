// docs/reference/management-api.md is the table of routes. `npm test -- --rewrite api-page` writes it.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import test from "node:test";
import { fileURLToPath } from "node:url";
import { apiBase } from "../../base/schema/index.ts";
import { needsOf } from "./openapi.ts";
import type { Route } from "./route.ts";
import { routes } from "./testing/routes.ts";

const page = fileURLToPath(
  new URL("../../../../../docs/reference/management-api.md", import.meta.url),
);
/** Operations of the API of Harbor 2.15. */
const harborsCount = 203;

test("the page of the management API is the table of routes", async () => {
  const own = routes.filter(isOwn);
  const harbors = routes.filter((route) => !isOwn(route));
  const text = `${intro(harbors.length)}

${table(harbors, apiBase)}

## Sampan extensions

${table(own, "")}
`;
  if (process.env["SAMPAN_REWRITE"] === "1") await writeFile(page, text);
  const stored = await readFile(page, "utf8");
  assert.equal(stored, text, "out of date; regenerate it with: npm test -- --rewrite api-page");
});

function isOwn(route: Route): boolean {
  return route.operation.startsWith("sampan");
}

const intro = (count: number) => `# The management API

<!-- Generated from the route table by: npm test -- --rewrite api-page -->

The API at \`/api/v2.0\` is compatible with Harbor's, so Harbor clients, scripts and robot accounts work
with it. It implements ${count} of Harbor 2.15's ${harborsCount} operations, under the same operation IDs.
Every server describes the parameters, bodies and errors at \`/api/v2.0/openapi.json\`.

Users get permissions through their project roles, and robots get them directly. An administrator has
all permissions.

## Conditional requests

The GET of an editable record returns an \`ETag\`. Send it in \`If-Match\` to change, delete or run the
record only if it is still the same. Otherwise nothing happens, and the response is 412 with
\`X-Sampan-Error-Code: record-changed\`. A request without the header is unconditional, as in Harbor.

| Request | Takes the ETag of |
|---|---|
| a PUT, PATCH or DELETE of a record | the GET on the same path |
| a change of a user's flag or a project's allowlist | the user or the project |
| a change of an immutability rule, a workload identity or a signer | the whole list (\`page_size=-1\`) |
| the start of a retention, replication or preheat execution | its policy |
| the deletion of an artifact | the whole list of its tags |

The 412 has the current \`ETag\`. A caller that may change a record but not read it sends
\`If-Match: "unknown"\` to get it, then checks the record's row in the list.

A replication that was started with a condition fails if its policy's source, destination, filters or
overwriting, or the remote registry's URL, change before it has ended.

Query parameters limit a deletion to what was read. The portal sends them, and so do the commands unless
they get \`--yes\`.

| DELETE of | Parameter | Effect |
|---|---|---|
| a repository | \`artifact_count\` | 412 if the count differs; a push during the request may be deleted |
| a project | \`repo_count\` | 412 if the count differs |
| a project's \`trash\` | \`mark\` | later entries stay; 412 if an earlier deletion has added one since |

The mark is the header \`X-Trash-Mark\` of the recycle bin's list with \`purge=true\`.

An ETag leaves out status, such as a webhook's backlog or a quota's usage. The OpenAPI document marks each
operation that takes the header. Any other change responds to it with 400.

## Harbor operations`;

/**
 * Sorts by path, so that adding an operation changes one place. `base` is omitted from the paths.
 */
function table(listed: readonly Route[], base: string): string {
  const rows = listed
    .map(({ method, path, operation, access }) => {
      const shown = path.replace(base, "").replace(/:(\w+)/g, "{$1}");
      return { shown, row: `| ${method} | \`${shown}\` | ${operation} | ${needsOf(access)} |` };
    })
    .sort((a, b) => (a.shown < b.shown ? -1 : a.shown > b.shown ? 1 : 0))
    .map(({ row }) => row);
  return ["| Method | Path | Operation | Requires |", "|---|---|---|---|", ...rows].join("\n");
}
