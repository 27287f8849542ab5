// The route of the access report. A page may be short or empty; only a missing Link ends the report.

import type { XStatic } from "typebox/schema";
import { type ApiAccessRow, accessRowSchema, arrayOf } from "../../base/index.ts";
import { findAsked } from "../api/authorization.ts";
import { failed } from "../api/failure.ts";
import type { ApiRequest, Context, ListReply } from "../api/route.ts";
import { read, route } from "../api/route.ts";

const path = "/api/v2.0/access-report";

const reportQuery = {
  type: "object",
  required: ["page_size"],
  properties: {
    project: { type: "string", maxLength: 255 },
    page_size: { type: "integer", minimum: 1, maximum: 1_000, default: 1_000 },
    cursor: { type: "string", maxLength: 2_048 },
  },
} as const;

export const reportRoutes = [
  route({
    operation: "sampanGetAccessReport",
    method: "GET",
    path,
    access: { system: "configuration:read" },
    schema: { query: reportQuery, reply: arrayOf(accessRowSchema) },
    handle: report,
  }),
];

async function report(
  context: Context,
  { query }: ApiRequest<unknown, XStatic<typeof reportQuery>>,
): Promise<ListReply<ApiAccessRow>> {
  const { auth, env } = context;
  const { project, page_size: limit } = query;
  const { parseCursor, readPage } = await import("./pages.api.ts");
  const cursor = parseCursor(query.cursor);
  if (cursor === null) {
    return failed("bad-request", "invalid cursor; use the Link header of the previous page");
  }
  const facts = {
    configuration: await auth.configuration(),
    provider: await auth.external.active(),
    isAuthOff: auth.mode === "none",
    nowMs: env.clock.now(),
  };
  return read(context, async (reader) => {
    if (project !== undefined && (await findAsked(reader, { project, isName: true })) === null) {
      return failed("not-found", `project ${project} not found`);
    }
    const { rows, next } = await readPage({ ...facts, reader }, { cursor, limit, project });
    if (next === null) return { status: 200, body: rows };
    const parameters = new URLSearchParams({ page_size: String(limit), cursor: next });
    if (project !== undefined) parameters.set("project", project);
    return { status: 200, headers: { Link: `<${path}?${parameters}>; rel="next"` }, body: rows };
  });
}
