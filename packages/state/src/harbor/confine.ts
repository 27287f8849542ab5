// Keeps Harbor's configuration away from what Sampan has of its own. A document refers to everything
// by name, and in Sampan that name may belong to another person, project or server.

import type {
  Document,
  Member,
  Project,
  Registry,
  ReplicationPolicy,
  Robot,
  Settings,
} from "../document/document.ts";
import { secrets } from "../kinds/settings.ts";
import type { Report } from "./finding.ts";
import type { Claims } from "./projects.ts";

export interface Destination extends Claims {
  /** Sampan's configuration. */
  readonly current: Document;
  /** Maps the imported users' names in Harbor to those in Sampan. */
  readonly users: ReadonlyMap<string, string>;
  /** The addresses of Harbor and Sampan. */
  readonly urls: readonly string[];
  /** The projects in which Sampan keeps artifacts or tags that Harbor has deleted. */
  readonly withDeleted: ReadonlySet<string>;
  isImported(subject: string): boolean;
}

interface Scope extends Destination {
  readonly harbor: Document;
  readonly report: Report;
}

export function confine(harbor: Document, destination: Destination, report: Report): Document {
  const scope = { ...destination, harbor, report };
  const projects = (harbor.projects ?? [])
    .filter(({ name }) => scope.projects.has(name))
    .filter(({ name, proxy_cache }) => mayUse(scope, `project ${name}`, "registries", proxy_cache))
    .map((project) => confineProject(scope, project));
  return {
    ...harbor,
    settings: withUsableProviders(scope),
    schedules: confineSchedules(scope),
    registries: harbor.registries?.map((registry) => withUsableLogin(scope, registry)),
    default_scanner: mayUse(scope, "default scanner", "scanners", harbor.default_scanner)
      ? harbor.default_scanner
      : undefined,
    projects: [...projects, ...deletedProjects(scope)],
    robots: harbor.robots?.map((robot) => confineRobot(scope, robot)),
    replication: harbor.replication
      ?.filter(({ name, to, from }) =>
        mayUse(scope, `replication policy ${name}`, "registries", to ?? from),
      )
      .map((policy) => confinePolicy(scope, policy)),
  };
}

function named<Item extends { name: string }>(
  items: readonly Item[] | undefined,
  name: string | undefined,
) {
  return items?.find((item) => item.name === name);
}

const hostOf = (url = "") => URL.parse(url)?.host ?? url;

const endpointKinds = {
  registries: "registry",
  scanners: "scanner",
  preheat_instances: "preheat instance",
};

/** Returns false if the endpoint of this name is another server or login in Sampan. */
function mayUse(
  { harbor, current, isImported, report }: Scope,
  subject: string,
  section: keyof typeof endpointKinds,
  name: string | undefined,
): boolean {
  const endpoint = `${endpointKinds[section]} ${name}`;
  if (isImported(endpoint)) return true;
  const [theirs, ours] = [harbor, current].map((each) => named<Registry>(each[section], name));
  if (ours === undefined) return true;
  if (theirs && hostOf(theirs.url) === hostOf(ours.url) && theirs.username === ours.username)
    return true;
  report(
    "conflict",
    subject,
    `it is left out, because Sampan's ${endpoint} has another URL or login`,
  );
  return false;
}

/** An endpoint whose password is unknown is created without a login, so that its policies arrive. */
function withUsableLogin({ current }: Scope, registry: Registry): Registry {
  const { username: _, password, ...anonymous } = registry;
  const isKnown =
    password?.value !== undefined ||
    named(current.registries, registry.name)?.password !== undefined;
  return isKnown ? registry : anonymous;
}

/** Likewise, one unknown secret must not keep out all settings. */
function withUsableProviders({ harbor, current }: Scope): Settings {
  const settings = { ...harbor.settings };
  for (const { name, account, url } of secrets) {
    if (settings[name] === undefined || settings[name].value !== undefined) continue;
    if ([account, url].every((item) => current.settings?.[item] === settings[item])) continue;
    delete settings[name];
    delete settings[account];
  }
  return settings;
}

function confineProject(scope: Scope, project: Project): Project {
  const { name, scanner } = project;
  // Harbor has no mirrors, so it cannot turn one off.
  const { mirror, mirror_host } = named(scope.current.projects, name) ?? {};
  return {
    ...project,
    ...(mirror && { mirror, mirror_host }),
    scanner: mayUse(scope, `project scanner ${name}`, "scanners", scanner) ? scanner : undefined,
    members: project.members?.flatMap((member) => confineMember(scope, name, member)),
    retention: confineRetention(scope, project),
    preheat: project.preheat?.filter((policy) =>
      mayUse(scope, `preheat policy ${name}/${policy.name}`, "preheat_instances", policy.instance),
    ),
  };
}

/** An image that Harbor has deleted could displace a wanted one from a rule's last N. */
function confineRetention(
  { current, withDeleted, report }: Scope,
  { name, retention }: Project,
): Project["retention"] {
  const isOnInSampan = named(current.projects, name)?.retention?.schedule !== undefined;
  if (retention?.schedule === undefined || isOnInSampan || !withDeleted.has(name)) return retention;
  const countsImages = retention.rules?.some(
    (rule) => rule.enabled !== false && (rule.last_pushed || rule.last_pulled || rule.last_active),
  );
  if (!countsImages) return retention;
  report(
    "missing",
    `retention schedule ${name}`,
    "it stays off, because images that Harbor has deleted could displace others from the last N; " +
      "delete them and import again, or check a dry run and set the schedule after the cut-over",
  );
  return { ...retention, schedule: undefined };
}

function confineMember(
  { harbor, current, users, isImported, report }: Scope,
  project: string,
  member: Member,
): Member[] {
  const subject = `member ${project}/${member.user ?? member.group}`;
  if (member.user !== undefined) {
    const user = users.get(member.user);
    if (user === undefined) report("missing", subject, "the user was not imported");
    return user === undefined ? [] : [{ ...member, user }];
  }
  const group = harbor.groups?.find(({ name, dn }) => [name, dn].includes(member.group));
  const setting = group?.dn ? "ldap_url" : "oidc_endpoint";
  if (isImported(group?.dn ? "settings ldap_*" : "settings oidc_*")) return [member];
  const provider = current.settings?.[setting];
  if (provider === undefined || provider === harbor.settings?.[setting]) return [member];
  report("conflict", subject, `it is left out, because Sampan has another ${setting}`);
  return [];
}

/** An import never deletes a project, but it does withdraw the access that it has granted. */
function deletedProjects({ harbor, current, projects, report }: Scope): Project[] {
  const inHarbor = new Set(harbor.projects?.map(({ name }) => name));
  const deleted = (current.projects ?? []).filter(
    ({ name }) => projects.has(name) && !inHarbor.has(name),
  );
  for (const { name } of deleted) {
    report(
      "changed",
      `project ${name}`,
      "Harbor has deleted it; Sampan keeps it, private and without the imported members and robots",
    );
  }
  return deleted.map((project) => ({
    ...project,
    public: false,
    internal: false,
    members: [],
    robots: [],
  }));
}

function confineRobot({ projects, otherProjects, report }: Scope, robot: Robot): Robot {
  const subject = `robot ${robot.name}`;
  const grants = Object.entries(robot.projects ?? {}).filter(([project]) => {
    if (project === "*" && otherProjects.length > 0) {
      report(
        "changed",
        subject,
        `it covers every project, so also Sampan's own, such as ${otherProjects[0]}`,
      );
    }
    if (project === "*" || projects.has(project)) return true;
    report("missing", subject, `it has no permissions in ${project}, which was not imported`);
    return false;
  });
  return { ...robot, projects: Object.fromEntries(grants) };
}

function confineSchedules({
  harbor,
  current,
  otherProjects,
  report,
}: Scope): Document["schedules"] {
  const gc = harbor.schedules?.gc;
  if (!gc?.delete_untagged || otherProjects.length === 0 || current.schedules?.gc?.delete_untagged)
    return harbor.schedules;
  report(
    "changed",
    "GC schedule",
    `it keeps untagged artifacts, because it also covers Sampan's own projects, such as ${otherProjects[0]}`,
  );
  return { ...harbor.schedules, gc: { ...gc, delete_untagged: false } };
}

function confinePolicy(scope: Scope, harbors: ReplicationPolicy): ReplicationPolicy {
  const existing = named(scope.current.replication, harbors.name);
  // Harbor cannot choose platforms.
  const policy = existing?.platforms ? { ...harbors, platforms: existing.platforms } : harbors;
  const isOnInSampan = existing !== undefined && existing.enabled !== false;
  if (policy.enabled === false || isOnInSampan) return policy;
  const subject = `replication policy ${policy.name}`;
  const hazard = hazardOf(scope, policy);
  if (hazard !== null) {
    scope.report("changed", subject, `it stays off even with --finish, because ${hazard}`);
    return { ...policy, enabled: false };
  }
  if (policy.on_push)
    scope.report(
      "changed",
      subject,
      "when it is switched on, it also copies the matching artifacts that the destination lacks",
    );
  return policy;
}

function hazardOf(
  { harbor, otherProjects, urls }: Scope,
  policy: ReplicationPolicy,
): string | null {
  const host = hostOf(named(harbor.registries, policy.to ?? policy.from)?.url);
  if (urls.map(hostOf).includes(host)) return "its endpoint is this Harbor or this Sampan";
  const path = (policy.from !== undefined && policy.namespace) || (policy.repositories ?? "**");
  const [start = "", wildcard] = path.split(/([*?[{\\])/);
  const other = otherProjects.find(
    (name) =>
      `${start}/`.startsWith(`${name}/`) || (wildcard !== undefined && name.startsWith(start)),
  );
  return other === undefined ? null : `it may cover Sampan's own project ${other}`;
}
