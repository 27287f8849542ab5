// Finds the mistakes of a proxy or of the external URL that a browser can detect. It cannot follow a
// token realm on another origin, as `sampan doctor` does.

import type { ApiConnection } from "@sampan/registry/schema";

export type ConnectionProblem = "externalUrl" | "forwardedProto" | "host" | "authorization";

export function findConnectionProblems(
  browserUrl: string,
  connection: ApiConnection,
): ConnectionProblem[] {
  const problems = compareOrigins(new URL(browserUrl), connection.origin);
  const causes: ConnectionProblem[] =
    connection.has_external_url && problems.length > 0 ? ["externalUrl"] : problems;
  return connection.has_authorization ? causes : [...causes, "authorization"];
}

function compareOrigins({ protocol, host }: URL, registryUrl: string): ConnectionProblem[] {
  if (!URL.canParse(registryUrl)) return ["host"];
  const problems: ConnectionProblem[] = [];
  if (!registryUrl.startsWith(protocol)) problems.push("forwardedProto");
  // `Host` may include the default port of the browser's scheme.
  if (new URL(registryUrl.replace(/^https?:/, protocol)).host !== host) problems.push("host");
  return problems;
}
