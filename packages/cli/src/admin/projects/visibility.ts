// The flags and the output for a project's visibility.

import {
  type ApiProject,
  type Visibility,
  visibilities,
  visibilityOf,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import type { ServerClient } from "../client/server-client.ts";

export type VisibilityOptions = Partial<Record<Visibility, boolean>>;

export function chosenVisibility(options: VisibilityOptions): Visibility | undefined {
  const [chosen, other] = visibilities.filter((each) => options[each]);
  if (other === undefined) return chosen;
  throw new CommandFailure(`pass either --${other} or --${chosen}`, 2);
}

export function visibilityJson(visibility: Visibility): { public: boolean; internal?: true } {
  return visibility === "internal"
    ? { public: false, internal: true }
    : { public: visibility === "public" };
}

/** Fails if the server has ignored the setting, as Harbor does. */
export async function checkInternal(server: ServerClient, name: string): Promise<void> {
  const { ok, body } = await server.ask("GET /projects/:project", { params: { project: name } });
  if (ok && visibilityOf(body.metadata) === "private")
    throw new CommandFailure(`${server.url} has no internal projects, so ${name} is private`);
}

export async function allowsAnonymousPulls(
  server: ServerClient,
  { metadata }: Partial<ApiProject>,
): Promise<boolean> {
  if (visibilityOf(metadata) !== "public") return false;
  const { ok, body } = await server.ask("GET /systeminfo");
  return !ok || body?.sampan_anonymous_access !== false;
}
