// Reads a server's configuration with the client of the admin verbs.

import { type Api, ApiError, type Note, readDocument } from "@sampan/state";
import type { ServerClient } from "../admin/client/server-client.ts";
import { CommandFailure } from "../failure.ts";
import { printable } from "../output.ts";
import type { Terminal } from "../terminal.ts";

const base = "/api/v2.0";

/** `subject` returns the object that is being changed, which the server's warnings then name. */
export function apiOf(server: ServerClient, subject?: () => string): Api {
  return {
    url: server.url,
    send: (method, path, body) => server.ask(method, base + path, body, { subject: subject?.() }),
  };
}

export async function readServer(server: ServerClient): ReturnType<typeof readDocument> {
  // Only an administrator can read this, and any other caller would get partial lists.
  const { body } = await server.demand("GET", `${base}/configurations`);
  if (body === null) throw new CommandFailure(`${server.url} does not serve the management API`);
  return readDocument(apiOf(server)).catch((error: unknown) => {
    throw error instanceof ApiError ? new CommandFailure(printable(error.message)) : error;
  });
}

export function printNotes(terminal: Terminal, notes: readonly Note[]): void {
  for (const { subject, message } of notes)
    terminal.err(`note: ${printable(`${subject}: ${message}`)}\n`);
}
