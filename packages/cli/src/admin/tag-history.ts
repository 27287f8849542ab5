// `sampan tag history` and `sampan tag rollback`.

import type {
  ChangeCause,
  TagHistoryEntry,
  TagRollback,
  TagRollbackRequest,
} from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { warn } from "../ignored-flags.ts";
import type { Terminal } from "../terminal.ts";
import { timeOption } from "../time-input.ts";
import { printList } from "./client/lists.ts";
import { parseArtifact, repositoryPath } from "./client/names.ts";
import { withQuery } from "./client/paths.ts";
import { printDone } from "./client/results.ts";
import { type Call, verb } from "./client/verb.ts";

const words = { "<TAG>": "PROJECT/REPOSITORY:TAG; the tag may have been deleted" } as const;
const timeNote = `TIME is an age such as 2h or "3 days ago", or a date such as
"2026-01-31 08:00", which is UTC unless it has a zone.`;

export const history = verb<{ at?: Date }>({
  name: "history",
  words,
  description: "List the digests that a tag has pointed at. The newest change comes first.",
  options: [
    { flags: "--at <TIME>", means: "print only the digest at that time", parse: timeOption },
  ],
  quiet: "the digests (- for a deletion)",
  notes: timeNote,
  examples: [
    "sampan tag history team-a/app:prod",
    "sampan tag history team-a/app:prod --at '2h ago'",
  ],
  async run(call, name) {
    const path = `${tagPath(call, name)}/history`;
    const at = call.options.at?.toISOString();
    if (at !== undefined) {
      const entry = await firstEntry(call, withQuery(path, { at }));
      if (entry.digest === null) {
        throw new CommandFailure(
          `tag ${name} did not exist at ${at}: it was deleted at ${entry.time}`,
        );
      }
      return printDone(call, { text: entry.digest, json: entry, name: entry.digest });
    }
    await printList<TagHistoryEntry>(call, {
      path,
      plural: `changes of ${name}`,
      name: ({ digest }) => digest ?? "-",
      columns: {
        // With its milliseconds, a time selects its own row when it is passed to --at or --to.
        TIME: ({ time }) => time,
        ACTION: ({ action }) => action,
        USER: ({ user }) => user,
        CAUSE: ({ cause }) => cause && causeText(cause),
        ARTIFACT: ({ artifact }) => artifact,
        DIGEST: ({ digest }) => digest,
      },
    });
  },
});

export const rollback = verb<{ to?: TagRollbackRequest }>({
  name: "rollback",
  words,
  description:
    "Point a tag at its previous digest. A deleted artifact is restored from the recycle bin.",
  options: [
    {
      flags: "--to <DIGEST|TIME>",
      means: "a digest in the tag's history (at least 6 digits), or a time",
      parse: parseTarget,
    },
  ],
  quiet: "the digest",
  notes: `A second rollback undoes the first; use --to to go further back.\n${timeNote}`,
  examples: [
    "sampan tag rollback team-a/app:prod",
    "sampan tag rollback team-a/app:prod --to sha256:4f2a91c07be3",
    "sampan tag rollback team-a/app:prod --to '2h ago'",
  ],
  async run(call, name) {
    const path = tagPath(call, name);
    const newest = await firstEntry(call, `${path}/history?page_size=1`);
    const request = { ...call.options.to, expected_digest: newest.digest ?? "" };
    const done = (await call.server.demand("POST", `${path}/rollback`, request))
      .body as TagRollback;
    const tag = `${done.repository}:${done.tag}`;
    const lines = done.changed
      ? [`rolled back ${tag} to ${done.digest}`, `it was ${done.previous_digest ?? "deleted"}`]
      : [`${tag} already points at ${done.digest}`];
    if (done.restored) lines.push("restored the artifact from the recycle bin");
    printDone(call, { text: lines.join("\n"), json: done, name: done.digest });
    for (const warning of done.warnings ?? []) warn(call.terminal, warning);
  },
});

function tagPath(call: Call, name: string): string {
  const artifact = parseArtifact(name, call.server.url);
  if (name.includes("@")) {
    throw new CommandFailure(`${name} names a digest; expected PROJECT/REPOSITORY:TAG`, 2);
  }
  return `${repositoryPath(artifact)}/tags/${encodeURIComponent(artifact.reference)}`;
}

async function firstEntry({ server }: Call, path: string): Promise<TagHistoryEntry> {
  const { body } = await server.demand("GET", path);
  if (Array.isArray(body) && body.length > 0) return body[0];
  throw new CommandFailure(`${server.url} returned no tag history`);
}

/** Accepts a digest as a pull command has it. Shorter hexadecimal text, such as `30d`, is an age. */
function parseTarget(text: string, before: unknown, terminal: Terminal): TagRollbackRequest {
  const digest = /(?<=^|@)sha\d+:.*$|^[\da-f]{6,}$/i.exec(text.trim())?.[0];
  return digest === undefined
    ? { time: timeOption(text, before, terminal).toISOString() }
    : { digest };
}

export function causeText({ type, execution_id: id, remote }: ChangeCause): string {
  return `${remote ? "remote " : ""}${type}${id === undefined ? "" : ` ${id}`}`;
}
