// Explains on the sign-in page what is wrong with the path from the browser to the registry.

import { Alert } from "@mantine/core";
import type { ReplyOf } from "@sampan/registry/api";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { apiUrl, fetchApi } from "../../api/client.ts";
import { useText } from "./connection-messages.ts";
import { findConnectionProblems } from "./connection-problems.ts";
import { Remedy } from "./remedy.tsx";

const endpoint = "GET /system/connection";
const connectionUrl = apiUrl(endpoint);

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

async function probeConnection(): Promise<ReplyOf<typeof endpoint> | null> {
  const response = await fetchApi(connectionUrl, {
    headers: { Authorization: "Bearer probe" },
    // A proxy with a login of its own must not cause a password dialog or a redirect.
    credentials: "omit",
    redirect: "manual",
  });
  return response.ok ? response.json() : null;
}
