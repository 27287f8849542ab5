// The artifacts that a search finds by tag, digest or label.

import { Alert, Anchor, Badge, Text } from "@mantine/core";
import type { ApiFoundArtifact } from "@sampan/registry/schema";
import { Tag } from "lucide-react";
import type { ReactNode } from "react";
import { useJson } from "../../api/queries.ts";
import { LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import { Loaded } from "../../components/states.tsx";
import { ShortDigest, Time, useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { artifactLink } from "../../links.ts";
import { NameLink } from "./columns.tsx";
import { useText } from "./search-messages.ts";
import type { ArtifactQuery } from "./search-query.ts";

const firstFoundMax = 200;
/** The API's limit. */
const foundMax = 1_000;

export function ArtifactResults({
  query,
  empty,
}: {
  query: ArtifactQuery;
  empty: ReactNode;
}): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes, number } = useFormats();
  const list = useListState({ prefix: "artifacts-" });
  const limit = list.get("all") ? foundMax : firstFoundMax;
  const found = useJson("GET /search/artifacts", { query: { ...query, limit } });
  const name = ({
    repository_name: repository,
    digest,
    tags: [tag, ...others],
  }: ApiFoundArtifact): ReactNode => (
    <>
      <NameLink
        icon={Tag}
        name={tag ? `${repository}:${tag}` : repository}
        to={artifactLink(repository, digest) + (tag ? `?tag=${tag}` : "")}
      />
      <Text size="xs" c="dimmed" pl={26} className="wrap-anywhere">
        <ShortDigest digest={digest} /> {others.join(", ")}
      </Text>
    </>
  );
  return (
    <Loaded query={found}>
      {({ artifacts, complete }) =>
        complete && artifacts.length === 0 ? (
          empty
        ) : (
          <Section
            bare
            title={t("artifacts")}
            actions={<Badge color="gray">{number(artifacts.length) + (complete ? "" : "+")}</Badge>}
          >
            {!complete && (
              <Alert color="yellow" mb="sm">
                {t(artifacts.length < limit ? "searchIncomplete" : "searchLimited", {
                  limit: number(limit),
                })}{" "}
                {artifacts.length === limit && limit < foundMax && (
                  <Anchor
                    component="button"
                    inherit
                    underline="always"
                    c="inherit"
                    onClick={() => list.set({ all: 1 })}
                  >
                    {t("showUpTo", { limit: number(foundMax) })}
                  </Anchor>
                )}
              </Alert>
            )}
            <LocalTable
              label={t("artifacts")}
              rows={artifacts}
              list={list}
              rowKey={(row) => artifacts.indexOf(row)}
              empty={null}
              columns={[
                { title: common("name"), cell: name },
                { title: t("match"), cell: ({ match, value }) => t(`match-${match}`, { value }) },
                {
                  title: common("size"),
                  align: "right",
                  visibleFrom: "sm",
                  cell: ({ size }) => bytes(size),
                },
                {
                  title: t("pushed"),
                  align: "right",
                  visibleFrom: "sm",
                  cell: (row) => <Time value={row.push_time} />,
                },
              ]}
            />
          </Section>
        )
      }
    </Loaded>
  );
}
