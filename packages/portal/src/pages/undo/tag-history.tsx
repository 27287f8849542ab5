// The history of a tag, with rollback. The tag and its repository need not exist any more.

import { Anchor, Badge, Button, Group, Paper, Text, Timeline } from "@mantine/core";
import { repositoryParams, repositoryRoute } from "@sampan/registry/api";
import { ArrowRight, Plus, Tag, X } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Link, useParams } from "react-router";
import { ApiError } from "../../api/client.ts";
import { usePage } from "../../api/queries.ts";
import { useProject } from "../../api/session.ts";
import { Pages } from "../../components/data-table.tsx";
import { ConfirmDialog } from "../../components/dialogs.tsx";
import { pageSize, useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { ShortDigest, useFormats } from "../../components/values.tsx";
import { artifactLink, projectLink, repositoryLink } from "../../links.ts";
import { NotFoundPage } from "../../shell/status-pages.tsx";
import { isRepositoryName, shortDigest } from "../artifact/artifact-facts.ts";
import { causeText, type HistoryEntry } from "./change-parts.tsx";
import { useText } from "./messages.ts";
import { rollBack } from "./outcomes.tsx";

const bullets = {
  created: <Plus size={14} />,
  moved: <ArrowRight size={14} />,
  deleted: <X size={14} />,
  set: <Tag size={12} />,
};

export function TagHistoryPage(): ReactNode {
  const t = useText();
  const { project, can } = useProject();
  const [name = "", tag = ""] = (useParams()["*"] ?? "").split(":");
  const repository = `${project.name}/${name}`;
  const enabled = isRepositoryName(repository) && /^\w/.test(tag);
  const params = { ...repositoryParams(repository), tag };
  const list = useListState();
  const endpoint = `GET ${repositoryRoute}/tags/:tag/history` as const;
  const history = usePage(endpoint, { params, query: list.query, enabled });
  const newest = usePage(endpoint, { params, query: { ...list.query, page: 1 }, enabled }).data
    ?.rows[0];
  // `from` is fixed when the dialog opens, so that a rollback cannot replace a push that the user has not seen.
  const [rollback, setRollback] = useState<{ from: string; to: string; isInBin: boolean } | null>(
    null,
  );
  if (!enabled || (history.error instanceof ApiError && history.error.status === 404)) {
    return (
      <NotFoundPage
        title={t("noHistory")}
        hint={t("noHistoryHint", { name: `${repository}:${tag}` })}
      />
    );
  }
  const actionFor = ({ digest, artifact }: HistoryEntry): ReactNode => {
    if (!can("repository:push") || project.registry_id || !newest) return null;
    if (digest === null || digest === newest.digest || artifact === "gone") return null;
    return (
      <Button
        variant="default"
        size="compact-sm"
        aria-label={t("rollBackTo", { digest: shortDigest(digest) })}
        onClick={() =>
          setRollback({ from: newest.digest ?? "", to: digest, isInBin: artifact === "trash" })
        }
      >
        {t("rollBack")}
      </Button>
    );
  };
  return (
    <>
      <PageHeader
        title={t("historyOf", { name: `${name}:${tag}` })}
        parents={[
          { label: t("projects"), to: "/projects" },
          { label: project.name, to: projectLink(project.name) },
          { label: name, to: repositoryLink(repository) },
        ]}
        description={t("historyHint")}
      />
      <Paper withBorder maw={860}>
        <Loaded query={history}>
          {({ rows, total }) => (
            <>
              <Timeline
                role="list"
                m="lg"
                bulletSize={26}
                lineWidth={2}
                active={list.page === 1 ? 0 : -1}
              >
                {rows.map((entry) => (
                  <Timeline.Item
                    role="listitem"
                    key={rows.indexOf(entry)}
                    bullet={bullets[entry.action]}
                  >
                    <Group justify="space-between" align="flex-start" gap="xs">
                      <Change repository={repository} entry={entry} isCurrent={entry === newest} />
                      {actionFor(entry)}
                    </Group>
                  </Timeline.Item>
                ))}
              </Timeline>
              {(total > pageSize || list.page > 1) && <Pages list={list} total={total} />}
            </>
          )}
        </Loaded>
      </Paper>
      {rollback && (
        <ConfirmDialog
          title={t("rollBack")}
          submitLabel={t("rollBack")}
          isDestructive={false}
          submit={() =>
            rollBack(repository, tag, { digest: rollback.to, expected_digest: rollback.from })
          }
          onClose={() => setRollback(null)}
        >
          {t(rollback.from ? "rollbackMoves" : "rollbackCreates", {
            name: `${repository}:${tag}`,
            from: shortDigest(rollback.from),
            to: shortDigest(rollback.to),
          })}{" "}
          {rollback.isInBin && t("rollbackRestores")} {t("likePush")}
        </ConfirmDialog>
      )}
    </>
  );
}

interface ChangeProps {
  readonly repository: string;
  readonly entry: HistoryEntry;
  readonly isCurrent: boolean;
}

function Change({ repository, entry, isCurrent }: ChangeProps): ReactNode {
  const t = useText();
  const { exactTime } = useFormats();
  const { time, action, digest, artifact, cause, user } = entry;
  const short = digest && <ShortDigest digest={digest} />;
  return (
    <div>
      <Group gap="xs" fz="sm" fw={600}>
        {t(`tag-${action}`)}
        {digest && artifact === "present" ? (
          <Anchor component={Link} to={artifactLink(repository, digest)}>
            {short}
          </Anchor>
        ) : (
          short
        )}
        {isCurrent && digest && <Badge color="green">{t("current")}</Badge>}
        {artifact === "trash" && <Badge color="orange">{t("inBin")}</Badge>}
        {artifact === "gone" && <Badge color="gray">{t("purged")}</Badge>}
      </Group>
      <Text size="xs" c="dimmed" className="wrap-anywhere">
        {[exactTime(new Date(time)), cause && causeText(cause), user].filter(Boolean).join(" · ")}
      </Text>
    </div>
  );
}
