// The steps of an import, in order. Each compares before it writes, so a run that follows an
// interruption and a run that catches up are the same as the first.

import type { Env } from "@sampan/env";
import { list } from "../api.ts";
import type { Document } from "../document/document.ts";
import { subjectOf } from "../entries.ts";
import { immutabilityRule } from "../kinds/immutability.ts";
import { preheatPolicy } from "../kinds/preheat.ts";
import { project, projectMetadata } from "../kinds/projects.ts";
import { replicationPolicy } from "../kinds/replication.ts";
import { retentionPolicy } from "../kinds/retention.ts";
import { projectRobot, robot } from "../kinds/robots.ts";
import { settings } from "../kinds/settings.ts";
import { webhook } from "../kinds/webhooks.ts";
import { type Reading, readDocument } from "../read.ts";
import { type HarborDatabase, importRobots, importUsers } from "./accounts/index.ts";
import { confine } from "./confine.ts";
import {
  type ContentProgress,
  type ContentSides,
  compareContent,
  copyContent,
  surveyContent,
} from "./content/index.ts";
import { findDenials } from "./denials.ts";
import { type Finding, Findings, type Report } from "./finding.ts";
import { holdBack } from "./hold-back.ts";
import { applyIdentities, planIdentities, reportIdentity } from "./identities.ts";
import { checkIds, differingIds, type Reservation, reportIds, reserveIds, unitOf } from "./ids.ts";
import { openLedger, untilEventsLogged } from "./ledger.ts";
import { applyMerge, isImported, planMerge } from "./merge.ts";
import {
  type Claims,
  claimProjects,
  confirmProjects,
  isShared,
  type ProjectSides,
} from "./projects.ts";
import { withExistingNames } from "./shared-names.ts";
import { checkSides, readSource, restsOnGap, type Source } from "./source.ts";
import { absent, fingerprintOf, type UnitChange, unitsOf } from "./units.ts";

export interface ImportOptions {
  readonly database: HarborDatabase | null;
  readonly dryRun: boolean;
  /** Switches on what `holdBack` leaves off. */
  readonly finish: boolean;
  readonly overwrite: boolean;
  /** Gives an object another ID if Harbor's is taken. Otherwise the import refuses to start. */
  readonly newIds?: boolean | undefined;
  /** Projects that Sampan already has, and that may receive Harbor's of the same name. */
  readonly merge: readonly string[];
  readonly concurrency?: number | undefined;
  onProgress(step: string, content?: ContentProgress): void;
}

export interface ImportReport {
  /** True if this run or an earlier one had `finish`. */
  readonly finished: boolean;
  readonly projects: number;
  readonly users: number;
  /** `absent` counts what Sampan lacks at the end. In a dry run, `bytes` is an upper bound. */
  readonly content: Omit<ContentProgress, "repositoriesTotal">;
  /** The changes of the configuration that were made, or that a dry run would make. */
  readonly changes: readonly Pick<UnitChange, "action" | "subject" | "fields">[];
  /** The subjects that `finish` would change. */
  readonly waiting: readonly string[];
  readonly findings: readonly Finding[];
}

interface Run extends ProjectSides {
  readonly sides: ContentSides;
  readonly options: ImportOptions;
  readonly source: Source;
  claims: Claims;
  readonly findings: Findings;
  readonly changes: UnitChange[];
  current: Reading;
  users: ReadonlyMap<string, string>;
  withDeleted: ReadonlySet<string>;
  isFinished: boolean;
}

/**
 * These follow the content. They would block or react to its pushes, or have patterns that Sampan
 * checks against the existing names.
 */
const lateKinds = [
  projectMetadata,
  immutabilityRule,
  retentionPolicy,
  webhook,
  preheatPolicy,
  replicationPolicy,
].map(({ name }) => name);
const finishedKey = "finished";
/** Set once a run has read Harbor's database. */
const databaseKey = "database";
/** An early merge need not report, because the last one retries what was refused. */
const ignore: Report = () => undefined;

/** Throws if a registry stays unreachable. Everything else that goes wrong is a finding. */
export async function importHarbor(
  env: Env,
  sides: ContentSides,
  options: ImportOptions,
): Promise<ImportReport> {
  const run = await prepare(sides, options);
  const { projects, content } = await (options.dryRun ? rehearse(run) : carryOut(env, run));
  const waiting = run.isFinished ? [] : waitingOf(run);
  addRemarks(run, waiting);
  const { repositories, artifacts, tags, absent, copied, deleted, bytes } = content;
  return {
    finished: run.isFinished,
    projects: projects.length,
    users: run.users.size,
    content: { repositories, artifacts, tags, absent, copied, deleted, bytes },
    changes: summarize(run.changes),
    waiting,
    findings: run.findings.sorted(),
  };
}

async function prepare(sides: ContentSides, options: ImportOptions): Promise<Run> {
  const [harbor, sampan] = [sides.harbor.api, sides.sampan.api];
  options.onProgress("reading the configuration");
  await checkSides(harbor, sampan);
  const findings = new Findings();
  const source = await readSource(harbor, options.database, findings.report);
  for (const name of options.merge) {
    if (!source.harborIds.has(name))
      findings.report(
        "missing",
        `project ${name}`,
        "--merge names it, but Harbor has no such project",
      );
  }
  const ledger = await openLedger(sampan, source.accounts.source, options);
  const current = await readDocument(sampan);
  await checkIds({ sampan, ledger, source, current, users: new Map() }, options, findings.report);
  const projectSides = { sampan, ledger, harborIds: source.harborIds };
  const wanted = { harbor: source.document, merged: options.merge };
  const claimed = await claimProjects(projectSides, current, wanted, findings.report);
  // A project that could not be read must not count as deleted.
  const readable = [...claimed.projects].filter((name) => !source.gaps.has(project, [name]));
  const claims = { ...claimed, projects: new Set(readable) };
  if (options.database !== null) await ledger.write({ [databaseKey]: "true" });
  const isFinished = ledger.get(finishedKey) !== undefined;
  return {
    ...projectSides,
    sides,
    options,
    source,
    claims,
    findings,
    changes: [],
    current,
    users: new Map(),
    withDeleted: new Set(),
    isFinished,
  };
}

async function carryOut(env: Env, run: Run) {
  const { sides, options, findings } = run;
  options.onProgress("importing the accounts");
  await reserveIds(run, options);
  // LDAP users are looked up with these settings.
  await merge(run, ignore, ({ kind }) => kind === settings.name);
  await addUsers(run);
  // Members are named after their users, whose names in Sampan are known only now.
  const reservations = await reserveIds(run, options);
  // A rule that protects tags is replaced only just before the merge that creates the new one.
  await followIdentities(
    run,
    reservations.filter(({ kind }) => kind !== immutabilityRule),
  );
  options.onProgress("importing the projects");
  const projects = await addProjects(run);
  // Otherwise a secret that is refreshed in Sampan during the copy would be replaced.
  await addRobotSecrets(run, new Findings());

  const copy = await copyContent(sides, contentOptions(run, "copying", projects));
  findings.add(copy.findings);
  const compared = await compareContent(sides, contentOptions(run, "comparing", projects));
  findings.addUnexplained(compared.findings);
  run.withDeleted = compared.withDeleted;

  options.onProgress("importing the rules");
  if (options.finish) {
    run.current = await readDocument(run.sampan);
    await merge(run, ignore, ({ kind }) => kind === projectMetadata.name);
    run.current = await readDocument(run.sampan);
    await addDenials(run, projects);
  }
  if (options.finish) await run.ledger.write({ [finishedKey]: "true" });
  run.isFinished ||= options.finish;
  if (run.isFinished) await untilEventsLogged(env.clock, run.sampan);
  await followIdentities(
    run,
    reservations.filter(({ kind }) => kind === immutabilityRule),
  );
  await merge(run, findings.report, () => true);
  await addRobotSecrets(run, run.findings);
  await compareConfiguration(run, projects);
  reportIds(differingIds(reservations, run.current), findings.report);
  return {
    projects,
    content: { ...compared, copied: copy.copied, deleted: copy.deleted, bytes: copy.bytes },
  };
}

async function rehearse(run: Run) {
  run.isFinished ||= run.options.finish;
  await addUsers(run);
  const reservations = await reserveIds(run, run.options);
  const steps = planIdentities(run, reservations);
  for (const step of steps) reportIdentity(step, run.findings.report);
  const followed = new Set(steps.map(({ pair }) => pair.theirs));
  const others = reservations.filter((each) => !followed.has(each));
  reportIds(differingIds(others, run.current), run.findings.report);
  // The plan must find the users that a real run would have created by now.
  const users = [...run.users.values()].map((name) => ({ name }));
  run.current = { ...run.current, document: { ...run.current.document, users } };
  for (const change of await plan(run, run.findings.report)) run.changes.push(change);
  await addRobotSecrets(run, run.findings);
  const existing = run.current.document.projects?.map(({ name }) => name) ?? [];
  const projects = [...existing, ...createdProjects(run)].filter(
    (name) => run.claims.projects.has(name) && run.harborIds.has(name),
  );
  const content = await surveyContent(run.sides, contentOptions(run, "measuring", projects));
  run.findings.add(content.findings);
  if (run.options.finish) await addDenials(run, projects);
  return { projects, content };
}

/** Also reads Sampan's configuration again. */
async function followIdentities(run: Run, reservations: readonly Reservation[]): Promise<void> {
  run.current = await readDocument(run.sampan);
  const claimed = reservations.filter((each) => {
    const name = unitOf(each).project;
    return name === undefined || run.claims.projects.has(name);
  });
  const steps = planIdentities(run, claimed);
  if (steps.length === 0) return;
  await applyIdentities(run, steps, run.findings.report);
  run.current = await readDocument(run.sampan);
}

function desiredOf(run: Run, report: Report): Document {
  const { source, claims, users, ledger } = run;
  return confine(
    withExistingNames(source.document, run.current.document),
    {
      ...claims,
      users,
      current: run.current.document,
      withDeleted: run.withDeleted,
      urls: [...source.urls, run.sampan.url],
      isImported: (subject) => isImported(ledger, { subject }),
    },
    report,
  );
}

async function plan(run: Run, report: Report): Promise<UnitChange[]> {
  const desired = desiredOf(run, report);
  const options = { overwrite: run.options.overwrite, report };
  const wanted = run.isFinished ? desired : holdBack(desired);
  const changes = await planMerge(run.ledger, run.current, wanted, options);
  return changes.filter((change) => !restsOnGap(run.source, change));
}

async function merge(
  run: Run,
  report: Report,
  isDue: (change: UnitChange) => boolean,
): Promise<void> {
  const due = (await plan(run, report)).filter(isDue);
  for (const change of await applyMerge(run.sampan, run.ledger, due, report))
    run.changes.push(change);
}

/** Creates what the content needs, and returns the projects that can receive it. */
async function addProjects(run: Run): Promise<string[]> {
  const subjects = new Set([...run.harborIds.keys()].map((name) => subjectOf(project, [name])));
  const report: Report = (type, subject, message) => {
    if (subjects.has(subject)) run.findings.report(type, subject, message);
  };
  await merge(run, report, ({ kind }) => !lateKinds.includes(kind));
  const ready = await confirmProjects(run, createdProjects(run));
  // A project that was refused is given up, because a user may take its name during the copy.
  const deletedInHarbor = [...run.claims.projects].filter((name) => !run.harborIds.has(name));
  run.claims = { ...run.claims, projects: new Set([...ready, ...deletedInHarbor]) };
  return ready;
}

function createdProjects({ changes }: Run): Set<string> {
  const created = changes.filter(
    ({ kind, action }) => kind === project.name && action === "create",
  );
  return new Set(created.map(({ name }) => name));
}

async function addUsers(run: Run): Promise<void> {
  const { names, findings } = await importUsers(run.sampan, run.source.accounts, run.options);
  run.users = names;
  run.findings.add(findings);
}

async function addRobotSecrets(run: Run, findings: Findings): Promise<void> {
  const existing = new Set(unitsOf(run.current.document).map(({ subject }) => subject));
  const changed = new Set(run.changes.map(({ subject }) => subject));
  const names = new Set<string>();
  for (const unit of unitsOf(desiredOf(run, ignore))) {
    const { kind, subject } = unit;
    if (kind !== robot.name && kind !== projectRobot.name) continue;
    if (!existing.has(subject) && !changed.has(subject)) continue;
    const message = "Sampan has its own, which keeps its secret; delete it and import again";
    if (changed.has(subject) || isImported(run.ledger, unit))
      names.add(subject.slice(kind.length + 1).replace("/", "+"));
    else findings.addUnexplained([{ type: "conflict", subject, message }]);
  }
  findings.add(await importRobots(run.sampan, run.source.accounts, names, run.options));
}

async function addDenials(run: Run, projects: readonly string[]): Promise<void> {
  const options = contentOptions(run, "checking the pull policies", projects);
  run.findings.add(await findDenials(run.sides, run.current.document, options));
}

function contentOptions(
  { options, claims, harborIds, ledger }: Run,
  step: string,
  projects: readonly string[],
) {
  const { concurrency, onProgress } = options;
  return {
    projects,
    deletedProjects: [...claims.projects].filter((name) => !harborIds.has(name)),
    shared: [...claims.projects].filter((name) => isShared(ledger, name)),
    unlisted: options.database?.all("detached accessory").map(({ name }) => name),
    ...(concurrency && { concurrency }),
    onProgress: (progress: ContentProgress) => onProgress(step, progress),
  };
}

/** Reads the configuration back, in case Sampan has stored something else than it was sent. */
async function compareConfiguration(run: Run, projects: readonly string[]): Promise<void> {
  run.current = await readDocument(run.sampan);
  const differences = new Findings();
  for (const { subject } of await plan(run, differences.report)) {
    differences.report("missing", subject, "it still differs from Harbor's; import again");
  }
  run.findings.addUnexplained(differences.sorted());
  for (const { ref, hard, used } of await list(run.sampan, "GET /quotas")) {
    if (!projects.includes(ref.name) || hard.storage <= 0 || used.storage <= hard.storage) continue;
    run.findings.report(
      "changed",
      `quota ${ref.name}`,
      "the project is over its quota, so pushes fail",
    );
  }
}

function waitingOf(run: Run): string[] {
  const desired = desiredOf(run, ignore);
  const held = new Map(unitsOf(holdBack(desired)).map((unit) => [unit.subject, unit.fingerprint]));
  return unitsOf(desired)
    .filter((unit) => held.get(unit.subject) !== unit.fingerprint)
    .map(({ subject }) => subject);
}

function addRemarks({ findings, ledger, options, source }: Run, waiting: readonly string[]): void {
  const remark = (subject: string, message: string) => findings.report("changed", subject, message);
  remark("audit log and job history", "they stay in Harbor");
  remark("scan reports", "they stay in Harbor; make new ones with: sampan scan all");
  if (options.database === null) {
    remark("untagged accessories", "only --database finds those whose subject is absent");
    const stale = "one that has changed in Harbor keeps its old value in Sampan; add --database";
    if (ledger.get(databaseKey)) findings.report("secret", "passwords and secrets", stale);
  }
  if (waiting.some((subject) => subject.startsWith(webhook.name)))
    remark("webhooks", "Sampan calls a private address only if it is in the setting webhookAllow");
  if (options.finish && !source.isReadOnly)
    remark("Harbor", "it is not read-only, so it may have newer pushes, and its rules still run");
}

/** Lists each subject once. A setting that had its default counts as new. */
function summarize(changes: readonly UnitChange[]): ImportReport["changes"] {
  const first = new Map<string, ImportReport["changes"][number]>();
  for (const { action, subject, fields, before } of changes) {
    if (first.has(subject)) continue;
    const isNew = action === "update" && fingerprintOf(before) === absent;
    first.set(subject, { action: isNew ? "create" : action, subject, fields });
  }
  return [...first.values()];
}
