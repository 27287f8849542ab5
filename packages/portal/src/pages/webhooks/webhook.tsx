// One webhook: the state of its targets, and its deliveries.

import { Badge, Button, Group, Stack, Text } from "@mantine/core";
import {
  type ApiWebhookPolicy,
  type ApiWebhookTarget,
  webhookFormatOf,
} from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { Link, useParams } from "react-router";
import { useJson } from "../../api/queries.ts";
import { type Column, LocalTable } from "../../components/data-table.tsx";
import { Section } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { Deliveries } from "./deliveries.tsx";
import { useText } from "./messages.ts";
import { WebhookDialog } from "./webhook-dialog.tsx";
import { DeliveryState, EventBadges, useWebhookScope } from "./webhook-parts.tsx";

export function WebhookPage(): ReactNode {
  const { route, params } = useWebhookScope();
  const policy = useParams()["webhook"] ?? "";
  // An event can arrive at any time.
  const query = useJson(`GET ${route}/webhook/policies/:policy`, {
    params: { ...params, policy },
    isLive: true,
  });
  return (
    <Loaded query={query}>
      {(webhook) => (
        <Stack gap="xl">
          <Overview webhook={webhook} />
          <Deliveries policy={policy} />
        </Stack>
      )}
    </Loaded>
  );
}

function Overview({ webhook }: { webhook: ApiWebhookPolicy }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { link, can } = useWebhookScope();
  const [isEditing, setEditing] = useState(false);
  const columns: Column<ApiWebhookTarget>[] = [
    {
      title: t("target"),
      cell: (target) => (
        <div className="wrap-anywhere">
          {target.address}
          <Group gap={4} mt={4}>
            <Badge color="gray">{t(webhookFormatOf(target))}</Badge>
            {target.has_secret && <Badge color="gray">{t("signed")}</Badge>}
            {target.has_auth_header && <Badge color="gray">{t("authHeader")}</Badge>}
            {target.skip_cert_verify && <Badge color="orange">{t("unverified")}</Badge>}
          </Group>
        </div>
      ),
    },
    {
      title: t("state"),
      width: "40%",
      cell: (target) => (
        <>
          <DeliveryState targets={[target]} />
          <Text size="xs" c="dimmed" mt={4} className="wrap-anywhere">
            {target.last_error}
          </Text>
        </>
      ),
    },
  ];
  const description = (
    <Stack gap={4} className="wrap-anywhere">
      {webhook.description}
      <Group gap={4}>
        {!webhook.enabled && <Badge color="orange">{common("disabled")}</Badge>}
        <EventBadges types={webhook.event_types} />
      </Group>
    </Stack>
  );
  const actions = (
    <>
      <Button variant="default" component={Link} to={link}>
        {t("allWebhooks")}
      </Button>
      {can("notification-policy:update") && (
        <Button onClick={() => setEditing(true)}>{t("editWebhook")}</Button>
      )}
    </>
  );
  return (
    <div className="wrap-anywhere">
      <Section bare title={webhook.name} description={description} actions={actions}>
        <LocalTable
          label={t("targets")}
          rows={webhook.targets}
          columns={columns}
          rowKey={(target) => webhook.targets.indexOf(target)}
          empty={null}
        />
      </Section>
      {isEditing && <WebhookDialog webhook={webhook} onClose={() => setEditing(false)} />}
    </div>
  );
}
