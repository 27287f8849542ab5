// The job port's read endpoints for roll-outs. `RollOutSource` in the registry describes them.

import type { RollOutSource } from "@sampan/registry";
import type { RollOutNodeState } from "@sampan/registry/schema";
import { failure, type Reply } from "../preheat/job-reply.ts";

/** A lone supernode does not load the registry's schemas. */
const states: readonly RollOutNodeState[] = [
  "done",
  "pulling",
  "failed",
  "not-pulled",
  "not-reporting",
];
const pageSizeDefault = 100;

/** Answers a GET whose path begins with `/roll-outs`. */
export function answerRollOutRequest(source: RollOutSource, url: string): Reply {
  const [path = ""] = url.split("?", 1);
  const query = new URLSearchParams(url.slice(path.length));
  const given = (name: string): string | undefined => query.get(name) || undefined;
  if (path === "/roll-outs") {
    const filter = { repository: given("repository"), digest: given("digest") };
    return { status: 200, body: source.list(filter) };
  }
  const [, id = "", nodes] = /^\/roll-outs\/([^/]+)(\/nodes)?$/.exec(path) ?? [];
  if (nodes === undefined) return found(source.find(id));
  const state = states.find((one) => one === given("state"));
  if (state !== given("state")) return failure(400, `state must be one of ${states.join(", ")}`);
  const [offset, limit] = [Number(given("offset") ?? 0), Number(given("limit") ?? pageSizeDefault)];
  if (![offset, limit].every((value) => Number.isSafeInteger(value) && value >= 0))
    return failure(400, "offset and limit must be whole numbers");
  return found(source.nodes(id, { state, name: given("name"), offset, limit }));
}

function found(body: object | null): Reply {
  return body === null
    ? failure(404, "this supernode has no such roll-out")
    : { status: 200, body };
}
