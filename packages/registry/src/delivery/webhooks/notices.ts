// Describes an event for people: one sentence, and the page of the portal that shows more.

import type { LogEvent } from "../../base/index.ts";
import type { Notice } from "./formats.core.ts";

const namesMax = 5;
const outcomes = { Success: "finished", Error: "failed", Stopped: "was stopped" } as const;

/** `origin` is the registry's URL. `tag` names the image of a scan. */
export function noticeOf(event: LogEvent, origin: string, tag?: string): Notice {
  const [text, path] = describe(event, tag === undefined ? [] : [tag]);
  return { text: text.endsWith(".") ? text : `${text}.`, url: origin.replace(/\/$/, "") + path };
}

function describe(event: LogEvent, tags: readonly string[]): [text: string, path: string] {
  const { actor } = event;
  switch (event.type) {
    case "artifact.pushed":
      return [
        `${actor} ${event.restored ? "restored" : "pushed"} ${nameOf(event)}`,
        artifactPath(event),
      ];
    case "artifact.pulled":
      return [`${actor} pulled ${nameOf(event)}`, artifactPath(event)];
    case "artifact.deleted":
      return [`${actor} deleted ${nameOf(event)}`, pathOf(event.repository, "repositories")];
    case "quota.exceeded":
    case "quota.nearly-full": {
      const { project, usedBytes, hardBytes } = event;
      const usage = `${Math.floor((100 * usedBytes) / Math.max(hardBytes, 1))}% of its storage quota`;
      const refusal =
        event.type === "quota.exceeded" ? ", and refused a push that did not fit" : "";
      return [`Project ${project} uses ${usage}${refusal}`, `/projects/${project}`];
    }
    case "scan.finished": {
      const isSbom = event.scanType === "sbom";
      const result =
        isSbom || event.status !== "Success" ? outcomes[event.status] : findingsOf(event.report);
      const work = isSbom ? "SBOM generation for" : "The scan of";
      return [`${work} ${nameOf({ ...event, tags })} ${result}`, artifactPath(event)];
    }
    case "replication.finished": {
      const { repository, remoteRepository, direction, status } = event;
      const remote = `${direction === "push" ? "to" : "from"} ${remoteRepository} on another registry`;
      // Only administrators can open an execution, and only they can act on a failure.
      const execution = `/admin/replication/${event.policyId}/executions/${event.executionId}`;
      const path = status === "Success" ? pathOf(repository, "repositories") : execution;
      return [`Replication of ${repository} ${remote} ${outcomes[status]}`, path];
    }
    case "retention.finished": {
      const { repository, total, retained, status } = event;
      const counts = `${total - retained} deleted, ${retained} retained`;
      const text = `Retention in ${repository} ${outcomes[status]}: ${counts}`;
      return [text, `/projects/${repository.split("/")[0]}/retention`];
    }
    case "managed":
      return describeWarning(event);
    default:
      return [`${actor} caused the event ${event.type}`, "/"];
  }
}

function describeWarning(event: LogEvent & { readonly type: "managed" }): [string, string] {
  const { name, project, expiry, failure, finding } = event;
  if (finding !== undefined) {
    const where = finding.registry === undefined ? "" : ` on ${finding.registry}`;
    const what = `${finding.check} ${finding.object}${where}`;
    const text =
      event.operation === "warn"
        ? `Health ${finding.severity} ${what}: ${finding.message} ${finding.remedy}`
        : `The health ${finding.severity} ${what} has cleared`;
    return [text, "/admin/health"];
  }
  if (expiry === undefined) {
    const times = failure?.failures === 1 ? "" : ` ${failure?.failures} times in a row`;
    return [`The backup to ${name} failed${times}: ${failure?.error}`, "/admin/backups"];
  }
  const time = new Date(expiry.expiresS * 1_000).toISOString().slice(0, 16).replace("T", " at ");
  const path = project === null ? "/admin/robots" : `/projects/${project}/robots`;
  return [`The robot account ${name} expires on ${time} UTC`, path];
}

interface Image {
  readonly repository: string;
  readonly digest: string;
}

function nameOf({
  repository,
  digest,
  tags,
}: Image & { readonly tags: readonly string[] }): string {
  if (tags.length === 0) return `${repository}@${digest.slice(0, 19)}`;
  const more = tags.length > namesMax ? ` and ${tags.length - namesMax} more` : "";
  return `${repository}:${tags.slice(0, namesMax).join(", ")}${more}`;
}

const pathOf = (repository: string, page: string) =>
  `/projects/${repository.replace("/", `/${page}/`)}`;
const artifactPath = ({ repository, digest }: Image) =>
  `${pathOf(repository, "artifacts")}@${digest}`;

interface Report {
  readonly summary?: { total: number; fixable: number; summary: Record<string, number> };
  /** Present only if the scan has gaps. */
  readonly coverage?: object;
}

function findingsOf({ summary, coverage }: Report): string {
  if (summary === undefined) return outcomes.Success;
  const { total, fixable, summary: counts } = summary;
  const gap = coverage === undefined ? "" : ", but did not cover the whole image";
  if (total === 0) return `found no vulnerabilities${gap}`;
  const severe = ["Critical", "High"].flatMap((name) =>
    counts[name] ? `${counts[name]} ${name.toLowerCase()}` : [],
  );
  const details = [...severe, `${fixable} fixable`].join(", ");
  return `found ${total} ${total === 1 ? "vulnerability" : "vulnerabilities"} (${details})${gap}`;
}
