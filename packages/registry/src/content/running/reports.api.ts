// The routes of a source that reports over HTTP. The caller's identity decides which source it is.

import { assert } from "@sampan/env";
import {
  containerNamesMax,
  nodeReportsMax,
  runningImagesMax,
  runningName,
  runningNameBytesMax,
} from "@sampan/oci/model";
import { commitFailed, failed, type Identity, read, reply, route } from "../../access/index.ts";
import { apiBase } from "../../base/index.ts";
import { parseReports } from "./report-input.ts";
import { reporterIdentity } from "./reporter-token.ts";
import { applyReports } from "./reports.store.ts";
import { listStates, nodesOverLimit } from "./source-nodes.store.ts";

const containersMax = 1_000_000;

const name = { type: "string", maxLength: runningNameBytesMax } as const;
const state = { type: ["string", "null"], minLength: 1, maxLength: 64 } as const;
const nodeList = { type: "array", items: { type: "string" } } as const;

const imageSchema = {
  type: "object",
  required: ["digest", "name", "count", "containers"],
  properties: {
    digest: { type: "string" },
    name,
    count: { type: "integer", minimum: 0, maximum: containersMax },
    containers: { type: "array", maxItems: containerNamesMax, items: name },
  },
} as const;

const reportSchema = {
  type: "object",
  required: ["node", "name", "since", "state", "images"],
  properties: {
    node: { ...name, minLength: 1 },
    name,
    since: state,
    state,
    images: { type: "array", maxItems: runningImagesMax, items: imageSchema },
  },
} as const;

const path = `${apiBase}/running/reports` as const;

export const reportRoutes = [
  route({
    operation: "sampanReportRunning",
    method: "POST",
    path,
    access: { system: "running:create" },
    audit: null,
    // The inventory must be current when read-only mode ends and deletions resume.
    evenReadOnly: true,
    schema: {
      body: {
        type: "object",
        required: ["reports"],
        properties: { reports: { type: "array", maxItems: nodeReportsMax, items: reportSchema } },
      },
      reply: {
        type: "object",
        required: ["resend", "too_many_images", "too_many_nodes"],
        properties: { resend: nodeList, too_many_images: nodeList, too_many_nodes: nodeList },
      },
    },
    async handle(context, { identity, body }) {
      const reports = parseReports(body.reports);
      if (!reports.ok) return failed("bad-request", reports.error);
      const source = sourceNameOf(identity);
      const over = await read(context, (reader) => nodesOverLimit(reader, source, reports.value));
      const allowed = reports.value.filter(({ node }) => !over.has(node));
      const applied = await applyReports(context, source, allowed);
      if (!applied.ok) return commitFailed(applied.error);
      const { resend, tooLarge } = applied.value;
      return reply(200, { resend, too_many_images: tooLarge, too_many_nodes: [...over] });
    },
  }),
  route({
    operation: "sampanListOwnReports",
    method: "GET",
    path,
    access: { system: "running:create" },
    schema: {
      query: { type: "object", properties: { after: name } },
      reply: {
        type: "object",
        required: ["nodes", "next"],
        properties: {
          nodes: {
            type: "array",
            items: {
              type: "object",
              required: ["node", "state"],
              properties: { node: { type: "string" }, state: { type: "string" } },
            },
          },
          next: { type: ["string", "null"] },
        },
      },
    },
    async handle(context, { identity, query }) {
      const after = query.after ? runningName(query.after) : null;
      return reply(
        200,
        await read(context, (reader) => listStates(reader, sourceNameOf(identity), after)),
      );
    },
  }),
];

function sourceNameOf(identity: Identity): string {
  if (identity === reporterIdentity) return "reporter";
  assert(identity.type === "user" || identity.type === "robot", "only accounts have permissions");
  return `${identity.type}:${identity.id}`;
}
