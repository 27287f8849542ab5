// Builds the payload of an event, with the fields of Harbor's webhook handlers. Harbor leaves out
// most empty fields; here they are undefined, which JSON omits.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  ignoreUnreadable,
  type LogEvent,
  type Project,
  reportMediaTypes,
  type WebhookEventType,
} from "../../base/index.ts";
import { findRepository, listTagsOf } from "../../content/index.ts";
import { findExecution, findPolicy, findRemoteRegistry } from "../../remote/index.ts";
import type { Message, Payload } from "./formats.core.ts";
import { noticeOf } from "./notices.ts";

/** With a copy for each project and system target, the largest payload still fits a transaction. */
const dataBytesMax = 64 * 1024;

export interface PayloadContext {
  readonly type: WebhookEventType;
  /** Null if the event belongs to no project. */
  readonly project: Pick<Project, "name" | "public"> | null;
  /** The registry's URL. */
  readonly origin: string;
}

type EventOf<Type extends LogEvent["type"]> = LogEvent & { readonly type: Type };

const seconds = (ms: number): number => Math.floor(ms / 1_000);

/** Every target gets both forms, because its format may change while the delivery waits. */
export async function messageOf(
  reader: Reader,
  event: LogEvent,
  context: PayloadContext,
): Promise<Omit<Message, "uuid">> {
  const [tag] =
    event.type === "scan.finished"
      ? await listTagsOf(reader, event.repository, { digest: event.digest, limit: 1 })
      : [];
  return {
    payload: await payloadOf(reader, event, context),
    notice: noticeOf(event, context.origin, tag),
  };
}

export async function payloadOf(
  reader: Reader,
  event: LogEvent,
  context: PayloadContext,
): Promise<Payload> {
  let data = await dataOf(reader, event, context);
  if (Buffer.byteLength(JSON.stringify(data)) > dataBytesMax) {
    const Details = `the event's data is omitted because it exceeds ${dataBytesMax} bytes`;
    const name = "repository" in event ? event.repository : undefined;
    data = { repository: repositoryOf(name, context), custom_attributes: { Details } };
  }
  const { occurredMs, actor } = event;
  return { type: context.type, occur_at: seconds(occurredMs), operator: actor, event_data: data };
}

async function dataOf(reader: Reader, event: LogEvent, context: PayloadContext): Promise<object> {
  switch (event.type) {
    case "artifact.pushed":
    case "artifact.pulled":
    case "artifact.deleted": {
      const { repository, digest } = event;
      const record = await findRepository(reader, repository);
      // Harbor has a push or pull for each tag, but names only the first tag of a deletion.
      const tags = event.type === "artifact.deleted" ? event.tags.slice(0, 1) : event.tags;
      return {
        resources: (tags.length === 0 ? [digest] : tags).map((tag) => {
          return { digest, tag, resource_url: urlOf(repository, tag, context) };
        }),
        repository: {
          date_created: record === null ? undefined : seconds(record.createdMs),
          ...repositoryOf(repository, context),
        },
      };
    }
    case "quota.exceeded":
    case "quota.nearly-full":
      return quotaData(event, context);
    case "scan.finished":
      return await scanData(reader, event, context);
    case "replication.finished":
      return { replication: await replicationOf(reader, event, context) };
    case "retention.finished":
      return { retention: retentionOf(event, context) };
    case "managed": {
      const { name, project, expiry, failure, finding } = event;
      if (finding !== undefined) {
        const { check, severity, object, message, remedy, registry } = finding;
        const state = event.operation === "warn" ? "raised" : "cleared";
        const since = new Date(finding.sinceMs).toISOString();
        return { finding: { state, check, severity, object, message, remedy, registry, since } };
      }
      if (expiry === undefined) return { backup: { destination: name, ...failure } };
      const { robotId: id, expiresS: expires_at } = expiry;
      return { robot: { id, name, project_name: project ?? undefined, expires_at } };
    }
    default:
      return {};
  }
}

/** Returns the name without its project. */
const shortName = (repository: string): string => repository.slice(repository.indexOf("/") + 1);

function repositoryOf(repository: RepositoryName | undefined, { project }: PayloadContext) {
  return {
    name: shortName(repository ?? ""),
    namespace: project?.name,
    repo_full_name: repository ?? "",
    repo_type: project?.public ? "public" : "private",
  };
}

function referenceOf(repository: string, reference: string): string {
  return `${repository}${reference.includes(":") ? "@" : ":"}${reference}`;
}

function urlOf(repository: string, reference: string, { origin }: PayloadContext): string {
  return `${origin.replace(/^https?:\/\/|\/$/g, "")}/${referenceOf(repository, reference)}`;
}

function hostnameOf({ origin }: PayloadContext): string | undefined {
  return URL.parse(origin)?.hostname;
}

function quotaData(
  event: EventOf<"quota.exceeded" | "quota.nearly-full">,
  context: PayloadContext,
): object {
  const { repository, digest, tag, usedBytes, hardBytes } = event;
  const usage = `${usedBytes} of ${hardBytes} bytes of storage are in use`;
  const cause = event.type === "quota.exceeded" ? "a push was refused" : "the quota is nearly full";
  return {
    resources: digest === undefined ? undefined : [{ digest, tag }],
    repository: repositoryOf(repository, context),
    custom_attributes: { Details: `${cause}: ${usage}` },
  };
}

async function scanData(reader: Reader, event: EventOf<"scan.finished">, context: PayloadContext) {
  const { repository, digest, startMs, occurredMs, report } = event;
  const [tag] = await listTagsOf(reader, repository, { digest, limit: 1 });
  const overview = {
    report_id: event.reportId,
    scan_status: event.status,
    start_time: new Date(startMs).toISOString(),
    end_time: new Date(occurredMs).toISOString(),
    duration: Math.max(0, Math.round((occurredMs - startMs) / 1_000)),
    ...report,
  };
  const overviews =
    event.scanType === "sbom"
      ? { sbom_overview: overview }
      : { scan_overview: { [reportMediaTypes[0]]: { ...overview, complete_percent: 100 } } };
  const resource_url = urlOf(repository, tag ?? digest, context);
  return {
    resources: [{ digest, tag, resource_url, ...overviews }],
    repository: repositoryOf(repository, context),
    scan: { scan_type: event.scanType },
  };
}

const triggerTypes = { manual: "MANUAL", scheduled: "SCHEDULE", event_based: "EVENT" } as const;

/** The fields of a policy, registry or execution that is deleted or unreadable are left out. */
async function replicationOf(
  reader: Reader,
  event: EventOf<"replication.finished">,
  context: PayloadContext,
) {
  const { status, resourceType: type, references, remoteRepository } = event;
  const policy = await findPolicy(reader, event.policyId).catch(ignoreUnreadable);
  const registry =
    policy && (await findRemoteRegistry(reader, policy.registryId).catch(ignoreUnreadable));
  const execution = await findExecution(reader, event.executionId).catch(ignoreUnreadable);
  const { origin, project } = context;
  const local = { registry_type: "harbor", endpoint: origin, namespace: project?.name };
  const remote = {
    registry_name: registry?.name,
    registry_type: registry?.type ?? "",
    endpoint: registry?.url ?? "",
    namespace: remoteRepository.includes("/") ? remoteRepository.split("/")[0] : undefined,
  };
  const name_tag = `${shortName(event.repository)} [${event.items} item(s) in total]`;
  const artifact = { type, status, name_tag, references };
  return {
    harbor_hostname: hostnameOf(context),
    job_status: status,
    description: policy?.description || undefined,
    artifact_type: type,
    authentication_type: registry?.login ? "basic" : undefined,
    override_mode: policy?.override || undefined,
    trigger_type: execution === null ? undefined : triggerTypes[execution.trigger],
    policy_creator: policy?.creator,
    execution_timestamp: execution === null ? undefined : seconds(execution.startMs),
    src_resource: event.direction === "push" ? local : remote,
    dest_resource: event.direction === "push" ? remote : local,
    successful_artifact: status === "Success" ? [artifact] : undefined,
    failed_artifact: status === "Error" ? [artifact] : undefined,
    execution_id: event.executionId,
    task_id: event.taskId,
  };
}

function retentionOf(event: EventOf<"retention.finished">, context: PayloadContext) {
  const status = event.status.toUpperCase();
  return {
    total: event.total,
    retained: event.retained,
    harbor_hostname: hostnameOf(context),
    project_name: context.project?.name,
    retention_policy_id: event.policyId,
    retention_rule: event.rules.map(({ template, params, tag_selectors, scope_selectors }) => {
      return { template, params, tag_selectors, scope_selectors };
    }),
    result: status,
    deleted_artifact: event.deleted.map(({ digest, tags }) => {
      const name_tag = referenceOf(shortName(event.repository), tags[0] ?? digest);
      return { type: "image", status, name_tag, references: null };
    }),
  };
}
