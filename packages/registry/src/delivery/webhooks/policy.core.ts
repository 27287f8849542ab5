// Webhook policies as they are stored.

import type { ProjectName, WebhookEventType, WebhookFormat } from "../../base/index.ts";

export type Format = WebhookFormat;

export interface TargetFields {
  readonly address: string;
  /** The address as the client spelled it, if that differs. The API returns it. */
  readonly sentAddress?: string | undefined;
  /** If present, it holds both, and `address` is a stand-in (hidden-addresses.ts). */
  readonly sealedAddress?: string;
  /** Null, in a request for a Slack target, keeps its format. */
  readonly format: Format | null;
  readonly skipCertVerify: boolean;
  /** Both are sealed in a stored target. Empty means none; null, in a request, keeps the value. */
  readonly authHeader: string | null;
  readonly secret: string | null;
}

export interface Target extends TargetFields {
  /** Identifies the target's queue. It is unique among all policies. */
  readonly id: number;
  readonly format: Format;
  readonly authHeader: string;
  readonly secret: string;
}

export interface PolicyFields {
  readonly name: string;
  readonly description: string;
  readonly eventTypes: readonly WebhookEventType[];
  readonly enabled: boolean;
  readonly targets: readonly TargetFields[];
}

export interface Policy extends PolicyFields {
  readonly id: number;
  readonly projectId: number;
  /** Null for a webhook of the system. */
  readonly project: ProjectName | null;
  readonly targets: readonly Target[];
  readonly creator: string;
  /** The registry's URL as the last editor saw it. Payloads use it if no external URL is set. */
  readonly origin: string;
  /** The end of the event log when the policy was enabled. Only later events are sent. */
  readonly afterSeq: number;
  readonly createdMs: number;
  readonly updatedMs: number;
  /** The start timestamp of the transaction that wrote it. */
  readonly changeTs: string;
}

export type PolicyRef = Pick<Policy, "id" | "projectId">;

/** In all policies of a project. It bounds the writes and the connections that one event causes. */
export const projectTargetsMax = 50;
export const systemTargetsMax = 10;

/** The `projectId` of the system's webhooks. */
export const systemScope = 0;

/** What a target's secrets are sealed for, so that they open for no other address or feature. */
export const sealedFor = (address: string): string => `webhook ${address}`;

/**
 * Returns, for each new target, the stored one whose queue it continues. Targets are matched by
 * address, and the remaining ones in order, so a corrected address receives the backlog.
 */
export function matchTargets(
  stored: readonly Target[],
  targets: readonly TargetFields[],
): (Target | undefined)[] {
  const left = [...stored];
  const byAddress = targets.map(({ address }) => {
    const index = left.findIndex((each) => each.address === address);
    return index === -1 ? undefined : left.splice(index, 1)[0];
  });
  return byAddress.map((found) => found ?? left.shift());
}
