// Explains on the sign-in page what is wrong with the path from the browser to the registry.

import { Alert } from "@mantine/core";
import { type ApiConnection, apiBase } from "@sampan/registry/schema";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { send } from "../../api/client.ts";
import { useText } from "./connection-messages.ts";
import { findConnectionProblems } from "./connection-problems.ts";
import { Remedy } from "./remedy.tsx";

const connectionUrl = `${apiBase}/system/connection`;

export function ConnectionNotes(): ReactNode {
  const t = useText();
  const browserUrl = location.origin;
  const { data: connection } = useQuery({ queryKey: [connectionUrl], queryFn: probeConnection });
  if (!connection) return null;
  return findConnectionProblems(browserUrl, connection).map((problem) => (
    <Alert key={problem} role="note" color="yellow" title={t(problem)} className="wrap-anywhere">
      <Remedy text={t(`${problem}Hint`, { browserUrl, registryUrl: connection.origin || '""' })} />
    </Alert>
  ));
}

async function probeConnection(): Promise<ApiConnection | null> {
  const response = await send(connectionUrl, {
    headers: { Authorization: "Bearer probe" },
    // A proxy with a login of its own must not cause a password dialog or a redirect.
    credentials: "omit",
    redirect: "manual",
  });
  return response.ok ? response.json() : null;
}
