// Turns a robot's permissions in Harbor, which may have wildcards and may deny, into a list of what
// they allow (goharbor/harbor, src/pkg/permission/evaluator/rbac/casbin.go).

import { projectCatalogue, systemCatalogue } from "@sampan/registry/checks";
import type { ApiRobot } from "@sampan/registry/schema";
import type { Finding } from "./finding.ts";

type Grant = NonNullable<ApiRobot["permissions"]>[number];
type Access = NonNullable<Grant["access"]>[number];
type Remark = (type: Finding["type"], message: string) => void;

/** A robot of an early Harbor may have these. Sampan gives them only to users. */
const usersOnly = ["robot:update", "configuration:read", "configuration:update"];
const possible = {
  system: [...systemCatalogue, ...usersOnly],
  project: [...projectCatalogue, "robot:update"],
};

/** In a project, the resource `*` stands for all that the project contains, but not for the project. */
function covers(kind: string, { resource, action }: Access, permission: string): boolean {
  const [ofResource, ofAction] = permission.split(":");
  const isContained = kind === "system" || ofResource !== "project";
  return (
    (resource === ofResource || (resource === "*" && isContained)) &&
    (action === ofAction || action === "*")
  );
}

/** In the grant for every project, Harbor lets `project:ACTION` match that action on any resource. */
function isSpreading({ kind, namespace }: Grant, { resource }: Access): boolean {
  return kind === "project" && namespace === "*" && resource === "project";
}

/** Returns what such permissions with that effect match inside the projects. */
function spreadOf(grants: readonly Grant[], effect: string): string[] {
  const access = grants
    .flatMap((grant) => (grant.access ?? []).filter((each) => isSpreading(grant, each)))
    .filter((each) => (each.effect || "allow") === effect);
  return [...projectCatalogue].filter((name) =>
    access.some((each) => covers("project", { ...each, resource: "*" }, name)),
  );
}

/** `projects` names all of Harbor's. Returns no grants if the robot may do nothing. */
export function translatePermissions(
  { permissions: given }: Pick<ApiRobot, "permissions">,
  projects: readonly string[],
  remark: Remark,
): Grant[] {
  const grants = given ?? [];
  const named = (kind: string, namespaces: readonly string[], effect: string) => {
    const access = grants
      .filter((each) => each.kind === kind && namespaces.includes(each.namespace))
      .flatMap((each) => each.access ?? [])
      .filter((each) => (each.effect || "allow") === effect);
    const all = kind === "system" ? possible.system : possible.project;
    return all.filter((name) => access.some((each) => covers(kind, each, name)));
  };
  const lost = new Set<string>();
  const deniedEverywhere = spreadOf(grants, "deny");
  const allowed = (kind: string, namespace: string, from = namespace) => {
    const denied = named(kind, [namespace, "*"], "deny");
    if (kind === "project") denied.push(...deniedEverywhere);
    return named(kind, [from], "allow").filter((name) => {
      if (denied.includes(name)) return false;
      // In Sampan, a robot that may push may also pull.
      const isLost =
        usersOnly.includes(name) ||
        (name === "repository:push" && denied.includes("repository:pull"));
      if (isLost) lost.add(name);
      return !isLost;
    });
  };

  const places = new Map(grants.map((each) => [`${each.kind} ${each.namespace}`, each]));
  const result = new Map(
    [...places].map(([place, { kind, namespace }]) => [
      place,
      { kind, namespace, names: allowed(kind, namespace) },
    ]),
  );
  // Sampan cannot except a project from `*`, so the other projects get such a permission by name.
  const everywhere = result.get("project *");
  const excepted = (everywhere?.names ?? []).filter((name) =>
    [...result.values()].some(
      ({ kind, namespace }) => kind === "project" && !allowed(kind, namespace, "*").includes(name),
    ),
  );
  if (everywhere !== undefined && excepted.length > 0) {
    everywhere.names = everywhere.names.filter((name) => !excepted.includes(name));
    for (const namespace of projects) {
      const own = result.get(`project ${namespace}`)?.names ?? [];
      const more = allowed("project", namespace, "*").filter((name) => excepted.includes(name));
      const names = [...new Set([...own, ...more])];
      result.set(`project ${namespace}`, { kind: "project", namespace, names });
    }
    remark("changed", `these hold in today's projects, not in new ones: ${excepted.join(", ")}`);
  }

  const translated = [...result.values()]
    .filter(({ names }) => names.length > 0)
    .map(({ names, ...place }) => ({ ...place, access: names.map(accessOf) }));
  remarkOnSpelling(grants, remark);
  // Copying these would widen the robot's access, and Terraform would remove them again.
  const listed = [...named("project", ["*"], "allow"), ...named("project", ["*"], "deny")];
  const unlisted = spreadOf(grants, "allow").filter(
    (name) => !listed.includes(name) && !deniedEverywhere.includes(name),
  );
  if (unlisted.length > 0) {
    const start =
      "in Harbor, project:ACTION for every project also allows these; add those that it needs";
    remark("changed", `${start}: ${unlisted.join(", ")}`);
  }
  if (lost.size > 0)
    remark("missing", `Sampan cannot give a robot these permissions: ${[...lost].join(", ")}`);
  if (translated.length === 0) remark("missing", "left out: it has no permission that applies");
  return translated as Grant[];
}

function accessOf(permission: string): Access {
  const [resource = "", action = ""] = permission.split(":");
  return { resource, action };
}

function remarkOnSpelling(grants: readonly Grant[], remark: Remark): void {
  const unknown = new Set<string>();
  for (const { kind, access } of grants) {
    const all = kind === "system" ? possible.system : possible.project;
    for (const each of access ?? []) {
      const name = `${each.resource}:${each.action}`;
      if (!all.some((permission) => covers(kind, each, permission))) unknown.add(name);
      else if (name.includes("*") || (each.effect || "allow") !== "allow")
        remark("changed", "its wildcards and denials are replaced by a list of what they allow");
    }
  }
  if (unknown.size > 0)
    remark("changed", `these allow nothing, so they are left out: ${[...unknown].join(", ")}`);
}
