// The routes that `sampan doctor` needs besides the findings.

import { redact } from "@sampan/env/health";
import { read, reply, route } from "../../access/index.ts";
import { connectionSchema, healthPath, readConfiguration } from "../../base/index.ts";

export interface DiagnosisDeps {
  /** Returns the settings, metrics and recent warnings of this process, for a bug report. */
  readonly describeServer?: (() => Promise<object>) | undefined;
}

export interface DiagnosisRouteDeps extends DiagnosisDeps {
  /** Returns which of pulls, pushes and logins keep failing. Anyone may learn that, but not the cause. */
  readonly listFailing: () => string[];
}

export const diagnosisRoutes = [
  route({
    operation: "sampanGetConnection",
    method: "GET",
    path: "/api/v2.0/system/connection",
    access: "open",
    schema: { reply: connectionSchema },
    async handle({ originOf }, { headers }, { listFailing }: DiagnosisRouteDeps) {
      const body = {
        origin: originOf(headers),
        // Without headers, only a configured URL gives an origin.
        has_external_url: originOf({}) !== "",
        has_authorization: Boolean(headers.authorization),
        failing: listFailing(),
      };
      return { status: 200, headers: { "Cache-Control": "no-store" }, body };
    },
  }),
  route({
    operation: "sampanGetSupportBundle",
    method: "GET",
    path: `${healthPath}/bundle`,
    access: { system: "configuration:read" },
    schema: { reply: { type: "object" } },
    async handle(context, _request, { describeServer }: DiagnosisRouteDeps) {
      // The secret items are stored apart from the configuration.
      const [settings, server] = await Promise.all([
        read(context, readConfiguration),
        describeServer?.(),
      ]);
      return reply(
        200,
        redact({ version: context.version, system_settings: settings, ...server }) as object,
      );
    },
  }),
];
