// Reads a server's configuration with the client of the admin verbs.

import { apiBase } from "@sampan/registry/schema";
import { type Api, ApiError, type Note, readDocument, type Wanted } from "@sampan/state";
import type { ServerClient } from "../admin/client/server-client.ts";
import { CommandFailure } from "../failure.ts";
import { printable } from "../output.ts";
import type { Terminal } from "../terminal.ts";

/** Each project takes over ten small requests, so a distant server needs many in flight. */
const requestsMax = 32;

/** `subject` returns the object that is being changed, which the server's warnings then name. */
export function apiOf(server: ServerClient, subject?: () => string): Api {
  return {
    url: server.url,
    send: (method, path, body, ifMatch) =>
      server.send(method, apiBase + path, body, {
        subject: subject?.(),
        ...(ifMatch !== undefined && { headers: { "if-match": ifMatch } }),
      }),
  };
}

export async function readServer(
  server: ServerClient,
  wanted?: Wanted,
): ReturnType<typeof readDocument> {
  // Only a system administrator can read this.
  const probe = await server.ask("GET /configurations");
  const isRestricted = probe.status === 403 && (await reportsRights(server));
  if (!isRestricted && !probe.ok) throw server.refused(probe);
  if (probe.body === null)
    throw new CommandFailure(`${server.url} does not serve the management API`);
  const options = { isRestricted, wanted, requestsMax };
  return readDocument(apiOf(server), options).catch((error: unknown) => {
    throw error instanceof ApiError ? new CommandFailure(printable(error.message)) : error;
  });
}

/** Harbor does not tell other callers enough for a safe plan. */
async function reportsRights(server: ServerClient): Promise<boolean> {
  const { ok, body } = await server.ask("GET /systeminfo");
  return ok && body?.sampan_robot_prefix !== undefined;
}

export function printNotes(terminal: Terminal, notes: readonly Note[]): void {
  for (const { subject, message } of notes)
    terminal.err(`note: ${printable(`${subject}: ${message}`)}\n`);
}
