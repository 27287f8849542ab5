// The visibility of a project, which the API carries in the metadata `public` and `internal`.

import { projectSetting } from "./project-settings.ts";

/** A project is open to its members, to every account, or to every client. */
export const visibilities = ["private", "internal", "public"] as const;
export type Visibility = (typeof visibilities)[number];

export function visibilityOf(
  metadata: Readonly<Partial<Record<string, string>>> | undefined,
): Visibility {
  if (projectSetting(metadata, "public")) return "public";
  return projectSetting(metadata, "internal") ? "internal" : "private";
}

export function visibilityMetadata(visibility: Visibility): Record<"public" | "internal", string> {
  return { public: String(visibility === "public"), internal: String(visibility === "internal") };
}
