// The values that the list of webhooks and the page of one webhook both show.

import { Badge, Group } from "@mantine/core";
import { ownerOf } from "@sampan/registry/api";
import {
  type ApiWebhookTarget,
  systemWebhookEventTypes,
  webhookEventTypes,
} from "@sampan/registry/schema";
import { type ReactNode, use } from "react";
import { ProjectContext, useCan } from "../../api/session.ts";
import { projectLink } from "../../links.ts";
import { useText } from "./messages.ts";

/** Describes the owner of the page's webhooks: the current project, or else the system. */
export function useWebhookScope() {
  const scope = use(ProjectContext);
  const name = scope?.project.name;
  return {
    isSystem: name === undefined,
    ...ownerOf(name),
    link: `${name === undefined ? "/admin" : projectLink(name)}/webhooks`,
    eventTypes: name === undefined ? systemWebhookEventTypes : webhookEventTypes,
    can: useCan(),
  };
}

export function EventName({ type }: { readonly type: string }): ReactNode {
  const t = useText();
  const known = systemWebhookEventTypes.find((each) => each === type);
  return known === undefined ? type : t(known);
}

export function EventBadges({ types }: { readonly types: readonly string[] }): ReactNode {
  const t = useText();
  if (types.length === useWebhookScope().eventTypes.length)
    return <Badge color="gray">{t("allEvents")}</Badge>;
  return (
    <Group gap={4}>
      {types.map((type) => (
        <Badge key={type} color="gray">
          <EventName type={type} />
        </Badge>
      ))}
    </Group>
  );
}

export function DeliveryState({ targets }: { targets: readonly ApiWebhookTarget[] }): ReactNode {
  const t = useText();
  const waiting = targets.reduce((sum, { backlog }) => sum + backlog, 0);
  const dropped = targets.reduce((sum, target) => sum + (target.dropped ?? 0), 0);
  const isFailing = targets.some((target) => target.last_error);
  return (
    <Group gap={4}>
      {isFailing && <Badge color="red">{t("failing")}</Badge>}
      {waiting > 0 && <Badge color="blue">{t("waitingCount", { number: waiting })}</Badge>}
      {dropped > 0 && <Badge color="orange">{t("droppedCount", { number: dropped })}</Badge>}
      {!isFailing && waiting === 0 && <Badge color="green">{t("idle")}</Badge>}
    </Group>
  );
}
