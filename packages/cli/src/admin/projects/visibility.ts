// The flags and the output for a project's visibility.

import {
  type ApiProject,
  type ApiSystemInfo,
  type Visibility,
  visibilities,
  visibilityOf,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { api } from "../client/paths.ts";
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
  const { status, body } = await server.ask("GET", api`/projects/${name}`);
  if (status === 200 && visibilityOf((body as ApiProject).metadata) === "private")
    throw new CommandFailure(`${server.url} has no internal projects, so ${name} is private`);
}

export async function allowsAnonymousPulls(
  server: ServerClient,
  { metadata }: Partial<ApiProject>,
): Promise<boolean> {
  if (visibilityOf(metadata) !== "public") return false;
  const { body } = await server.ask("GET", api`/systeminfo`);
  return (body as ApiSystemInfo | null)?.sampan_anonymous_access !== false;
}
