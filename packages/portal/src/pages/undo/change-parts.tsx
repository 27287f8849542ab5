// Names an artifact that may no longer exist, and the cause of a change.

import { Anchor, Group, Text } from "@mantine/core";
import type { ItemOf, repositoryRoute } from "@sampan/registry/api";
import type { ChangeCause } from "@sampan/registry/schema";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { ShortDigest } from "../../components/values.tsx";
import { tagHistoryLink } from "../../links.ts";
import { text, useText } from "./messages.ts";

const tagsShownMax = 3;

export type HistoryEntry = ItemOf<`GET ${typeof repositoryRoute}/tags/:tag/history`>;

export function causeText({
  type,
  execution_id: id,
  remote,
}: NonNullable<HistoryEntry["cause"]>): string {
  // The route's schema does not list the types.
  const cause = text(`cause-${type as ChangeCause["type"]}`) + (id === undefined ? "" : ` #${id}`);
  return remote ? text("remoteCause", { cause }) : cause;
}

export interface PastArtifactProps {
  readonly repository: string;
  readonly digest: string;
  readonly tags: readonly string[];
  /** Set if `tags` may be cut short. */
  readonly tag_count?: number;
}

export function PastArtifact({
  repository,
  digest,
  tags,
  tag_count: count = tags.length,
}: PastArtifactProps): ReactNode {
  const t = useText();
  return (
    <div className="wrap-anywhere">
      <Text inherit fw={600}>
        {repository}
      </Text>
      <Group gap="0 0.5rem">
        {tags.slice(0, tagsShownMax).map((tag) => (
          <Anchor
            key={tag}
            component={Link}
            to={tagHistoryLink(repository, tag)}
            title={t("historyOf", { name: tag })}
          >
            {tag}
          </Anchor>
        ))}
        {count > tagsShownMax && <span>{t("more", { count: count - tagsShownMax })}</span>}
        <Text size="xs" c="dimmed">
          <ShortDigest digest={digest} />
        </Text>
      </Group>
    </div>
  );
}
