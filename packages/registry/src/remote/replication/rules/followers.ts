// Makes a project follow its sources. The rules have parts: the visibility, each setting, the allowlist
// and each signer. A part that differs from what replication last wrote was changed here, and stays.

import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { assert, err, ok, type Result } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  type ApiFollowing,
  type ApiRulesReceipt,
  allowlistEnds,
  changeProjectIn,
  createOutbox,
  findLocalName,
  findProject,
  type Project,
  policySettingRows,
  predatesFollowing,
  projectSetting,
  projectSourcesMax,
  visibilities,
} from "../../../base/index.ts";
import { replaceSigners } from "../../../security/index.ts";
import { listSources, readAsSource, readStoredRules, settingsOf } from "./project-rules.ts";
import { countedSources, originOf, type Rules, type Settings } from "./rules.core.ts";
import { signatureSwitchesIn, strictest, unenforcedIn } from "./strictest.ts";
import {
  type Follower,
  followers,
  projectSources,
  removeSources,
  type StoredSource,
  stopped,
} from "./tables.store.ts";

export interface Offer extends Actor {
  readonly source: StoredSource;
  /** The origin under which the source was stored while it did not report its rules. */
  readonly replaces?: string;
  /** The sending account of a push policy. A pull policy has none. */
  readonly sender?: { readonly mayUpdate: boolean; readonly mayPush: boolean };
  /** The policy would have created the project under this account, and not before this time. */
  readonly creation: { readonly owner: string; readonly sinceMs: number };
  /** The policy copies only some platforms, and a reduced index has no signature. */
  readonly reducesIndexes: boolean;
}

export interface OfferRefusal {
  readonly code: "refused";
  readonly message: string;
}

const hashOf = (value: unknown) => hash("sha256", JSON.stringify(value), "base64url").slice(0, 22);
const contentOf = ({ origin, name, roots, rules }: StoredSource) =>
  hashOf([origin, name, roots, rules]);
/** A source repeats its rules more often than this, and not each repetition is worth a write. */
const confirmEveryMs = 60_000;
const signerPart = (name: string) => `signer ${name}`;

function partsOf({ visibility, metadata, allowlist, signers, acceptsAny }: Rules): Settings {
  const { cves, expiresS, expiring = [], reasons = [] } = allowlist;
  return {
    visibility,
    ...metadata,
    cve_allowlist: hashOf([cves, expiresS, expiring, reasons]),
    ...Object.fromEntries(signers.map((signer) => [signerPart(signer.name), hashOf(signer)])),
    accepts_any_signature: String(acceptsAny),
  };
}

function ownParts({ applied, own }: Follower, current: Rules): Set<string> {
  const parts = partsOf(current);
  // A setting that a later release has added starts with its default.
  const before: Settings = { ...strictest([]).metadata, ...applied };
  const changed = Object.keys({ ...before, ...parts }).filter((key) => before[key] !== parts[key]);
  const all = new Set([...own, ...changed]);
  // A source must not reduce a policy that was turned on here to logging.
  for (const { key, auditedBy } of policySettingRows) {
    if (auditedBy !== undefined && all.has(key) && parts[key] === "true") all.add(auditedBy);
  }
  return all;
}

/** Writes the parts of the sources' rules that follow them. Returns true if the project has changed. */
async function apply(
  transaction: Transaction,
  { project, follower }: { readonly project: Project; readonly follower: Follower },
  sources: readonly Rules[],
  by: Actor,
): Promise<boolean> {
  const current = await readStoredRules(transaction, project);
  const own = ownParts(follower, current);
  const wanted = sources.length === 0 ? current : strictest(sources, follower.floor);
  // Without scans, a block that comes from a source would deny every image.
  const blocks = ({ metadata }: Rules) => projectSetting(metadata, "prevent_vul");
  if (blocks(wanted) && !blocks(current) && !own.has("prevent_vul")) own.delete("auto_scan");
  const visibility = own.has("visibility") ? current.visibility : wanted.visibility;
  const settings = Object.entries(wanted.metadata).filter(
    ([key, value]) => !own.has(key) && value !== current.metadata[key],
  );
  const changed = await changeProjectIn(transaction, {
    name: project.name,
    public: visibility === "public",
    internal: visibility === "internal",
    metadata: Object.fromEntries(settings),
    ...(!own.has("cve_allowlist") && {
      cveAllowlist: { expiring: [], reasons: [], ...wanted.allowlist },
    }),
    actor: by.actor,
    nowMs: by.nowMs,
  });
  assert(changed.ok, "the project exists, and its mirror does not change");
  const signers = [
    ...current.signers.filter(({ name }) => own.has(signerPart(name))),
    ...wanted.signers.filter(({ name }) => !own.has(signerPart(name))),
  ];
  const acceptsAny = (own.has("accepts_any_signature") ? current : wanted).acceptsAny;
  await replaceSigners(transaction, { ...by, project }, { signers, acceptsAny });
  const applied = partsOf(await readStoredRules(transaction, changed.value));
  followers.put(transaction, project.id, { ...follower, applied, own: [...own].sort() });
  return !isDeepStrictEqual(applied, partsOf(current));
}

function audit(transaction: Transaction, { name }: Project, by: Actor, text: string): void {
  createOutbox(transaction, { actor: by.actor, occurredMs: by.nowMs }).add({
    type: "managed",
    resource: "project",
    operation: "update",
    name: `${name}: ${text}`,
    project: name,
  });
}

const accountOf = ({ sender, actor }: Offer) => (sender === undefined ? {} : { account: actor });

/** Call it in the transaction that creates the project, so that no image can arrive before the rules. */
export async function beginFollowing(
  transaction: Transaction,
  project: Project,
  offer: Offer,
): Promise<void> {
  const applied = partsOf(await readStoredRules(transaction, project));
  const follower = { ...accountOf(offer), floor: settingsOf(project), applied, own: [] };
  putSource(transaction, project, offer, true);
  await apply(transaction, { project, follower }, [offer.source.rules], offer);
}

function putSource(transaction: Transaction, project: Project, offer: Offer, isNew: boolean): void {
  const { origin, name, through } = offer.source;
  const source = { ...offer.source, confirmedMs: offer.nowMs };
  projectSources.put(transaction, { projectId: project.id, origin }, source);
  if (isNew) audit(transaction, project, offer, `follows ${name} through ${through}`);
}

/**
 * Releases up to 0.6.0 did not record that replication created a project, so the owner and the time
 * decide. They can mislead, so such a project only gains rules: all that it has counts as its own. It gains
 * no policy that would deny its images for a scan or a signature that replication has not copied.
 */
async function adopt(reader: Reader, project: Project, offer: Offer): Promise<Follower | null> {
  const { owner, sinceMs } = offer.creation;
  if (project.owner !== owner || project.createdMs < sinceMs) return null;
  if (project.registryId !== undefined || project.virtualOf !== undefined) return null;
  const isReplica =
    offer.sender === undefined
      ? project.ownerId === 0
      : (await findLocalName(reader, project.name)) === null;
  if (!isReplica || !(await predatesFollowing(reader, project.name))) return null;
  const rules = await readStoredRules(reader, project);
  const withheld = unenforcedIn(rules.metadata, offer.source.rules.metadata).filter((key) =>
    key === "prevent_vul" ? !projectSetting(rules.metadata, "auto_scan") : offer.reducesIndexes,
  );
  const own = [
    "visibility",
    ...withheld,
    ...(project.updatedMs > project.createdMs
      ? policySettingRows.flatMap(({ key }) => (key in project.metadata ? key : []))
      : []),
    ...(allowlistEnds(rules.allowlist).size > 0 ? ["cve_allowlist"] : []),
    ...rules.signers.map(({ name }) => signerPart(name)),
    ...(rules.acceptsAny ? [] : ["accepts_any_signature"]),
  ];
  return { ...accountOf(offer), floor: rules.metadata, applied: partsOf(rules), own, withheld };
}

/** Returns the withheld pull policies that the source enforces, and the project still does not. */
async function stillWithheld(
  reader: Reader,
  project: Project,
  { withheld = [] }: Follower,
  source: Rules,
): Promise<string[]> {
  if (withheld.length === 0) return [];
  const { rules } = await readAsSource(reader, project);
  return unenforcedIn(rules.metadata, source.metadata).filter((key) => withheld.includes(key));
}

/** Takes the rules of a source for an existing project. One that follows no source is left alone. */
export async function receive(
  transaction: Transaction,
  project: Project,
  offer: Offer,
): Promise<Result<ApiRulesReceipt, OfferRefusal>> {
  const taken = await takeRules(transaction, project, offer);
  if (!taken.ok || !offer.reducesIndexes) return taken;
  const changed = (await findProject(transaction, project.name)) ?? project;
  const { follows, own } = await readFollowing(transaction, changed);
  // A signature policy that was set here may trust other signers, who sign the reduced indexes.
  const needsWhole = signatureSwitchesIn(offer.source.rules.metadata).some(
    (key) => follows && !own.includes(key) && changed.metadata[key] === "true",
  );
  return ok({ ...taken.value, needs_whole_indexes: needsWhole });
}

async function takeRules(
  transaction: Transaction,
  project: Project,
  offer: Offer,
): Promise<Result<ApiRulesReceipt, OfferRefusal>> {
  const { source, sender, replaces } = offer;
  const projectId = project.id;
  const stored = await followers.get(transaction, projectId);
  const follower = stored ?? (await adopt(transaction, project, offer));
  const refuse = (cause: string) =>
    err({
      code: "refused" as const,
      message: `project ${project.name} cannot follow the rules of ${source.name}: ${cause}`,
    });
  const follows = follower !== null && follower.isStopped !== true;
  const isAllowed =
    sender === undefined ||
    sender.mayUpdate ||
    (sender.mayPush && follower?.account === offer.actor);
  if (!follows || !isAllowed) {
    if (sender?.mayPush === false) return ok({ changed: false, unenforced: [] });
    const { rules } = await readAsSource(transaction, project);
    const unenforced = unenforcedIn(rules.metadata, source.rules.metadata);
    const isMoreOpen =
      visibilities.indexOf(rules.visibility) > visibilities.indexOf(source.rules.visibility);
    if (!follows || (unenforced.length === 0 && !isMoreOpen))
      return ok({ changed: false, unenforced });
    return refuse(`they are stricter, and ${offer.actor} lacks the permission project:update`);
  }
  const unenforced = await stillWithheld(transaction, project, follower, source.rules);
  const before = await projectSources.get(transaction, { projectId, origin: source.origin });
  // Two policies may deliver the same source, so the way by which it came is no change.
  if (before !== null && contentOf(before) === contentOf(source)) {
    if (Math.abs(offer.nowMs - (before.confirmedMs ?? 0)) >= confirmEveryMs)
      putSource(transaction, project, offer, false);
    return ok({ changed: false, unenforced });
  }
  if (replaces !== undefined) projectSources.delete(transaction, { projectId, origin: replaces });
  putSource(transaction, project, offer, before === null);
  const sources = await listSources(transaction, projectId);
  if (sources.length > projectSourcesMax) return refuse(`it has ${projectSourcesMax} sources`);
  const counted = countedSources(originOf(project), sources).map(({ rules }) => rules);
  const changed = await apply(transaction, { project, follower }, counted, offer);
  return ok({ changed, unenforced });
}

interface FollowRequest extends Actor {
  readonly account?: string | undefined;
  readonly own?: readonly string[] | undefined;
  readonly keepsVisibility: boolean;
}

/**
 * Gives up all that was changed here, except the parts in `own`. A project without sources follows the next
 * that sends its rules.
 */
export async function follow(
  transaction: Transaction,
  project: Project,
  by: FollowRequest,
): Promise<void> {
  const stored = await followers.get(transaction, project.id);
  const account = by.account ?? stored?.account;
  const applied = partsOf(await readStoredRules(transaction, project));
  const own = [...(by.own ?? []), ...(by.keepsVisibility ? ["visibility"] : [])];
  const defaults = Object.entries(settingsOf(project)).filter(([key]) => !own.includes(key));
  const kept =
    stored === null || stored.isStopped ? { floor: Object.fromEntries(defaults) } : stored;
  const base = by.own === undefined ? { floor: {} } : kept;
  const follower = { ...base, ...(account === undefined ? {} : { account }), applied, own };
  const sources = countedSources(originOf(project), await listSources(transaction, project.id));
  audit(transaction, project, by, `follows its sources${account ? `, account=${account}` : ""}`);
  const rules = sources.map((source) => source.rules);
  await apply(transaction, { project, follower }, rules, by);
}

/** The project keeps the rules that it has. */
export async function stopFollowing(
  transaction: Transaction,
  project: Project,
  by: Actor,
): Promise<void> {
  const account = (await followers.get(transaction, project.id))?.account;
  followers.put(transaction, project.id, { ...stopped, ...(account && { account }) });
  await removeSources(transaction, project.id);
  audit(transaction, project, by, "follows no source");
}

export async function readFollowing(reader: Reader, project: Project): Promise<ApiFollowing> {
  const follower = await followers.get(reader, project.id);
  if (follower === null || follower.isStopped) return { follows: false, sources: [], own: [] };
  const [sources, current] = await Promise.all([
    listSources(reader, project.id),
    readStoredRules(reader, project),
  ]);
  return {
    follows: true,
    ...(follower.account === undefined ? {} : { account: follower.account }),
    sources: sources.map(({ name, through, confirmedMs }) => ({
      project_name: name,
      through,
      ...(confirmedMs !== undefined && { confirmed_time: new Date(confirmedMs).toISOString() }),
    })),
    own: [...ownParts(follower, current)].sort(),
  };
}
