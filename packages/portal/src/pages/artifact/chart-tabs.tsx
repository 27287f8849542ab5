// A Helm chart's README, default values and dependencies.

import { Paper } from "@mantine/core";
import { Blocks, FileText } from "lucide-react";
import type { ReactNode } from "react";
import { CodeBlock, CopyButton } from "../../components/code.tsx";
import { LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Markdown } from "../../components/markdown.tsx";
import { Section } from "../../components/page.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { fieldsOf, textOf } from "./artifact-facts.ts";
import { type ArtifactProps, useJsonAddition, useTextAddition } from "./artifact-queries.ts";
import { useText } from "./messages.ts";

export function ReadmeTab(props: ArtifactProps): ReactNode {
  const t = useText();
  const readme = useTextAddition(props, "readme.md");
  return (
    <Paper withBorder p="lg">
      <Loaded query={readme}>
        {(text) =>
          text ? <Markdown text={text} /> : <EmptyState icon={FileText} title={t("noReadme")} />
        }
      </Loaded>
    </Paper>
  );
}

export function ValuesTab(props: ArtifactProps): ReactNode {
  const t = useText();
  const values = useTextAddition(props, "values.yaml");
  return (
    <Section title="values.yaml" actions={values.data && <CopyButton text={values.data} />}>
      <Loaded query={values}>
        {(text) =>
          text ? <CodeBlock text={text} /> : <EmptyState icon={FileText} title={t("noValues")} />
        }
      </Loaded>
    </Section>
  );
}

export function DependenciesTab(props: ArtifactProps): ReactNode {
  const t = useText();
  const common = useCommonText();
  const list = useListState();
  const dependencies = useJsonAddition(props, "dependencies");
  const column = (title: string, field: string) => ({
    title,
    cell: ([, dependency]: [number, unknown]) => textOf(fieldsOf(dependency)[field]),
  });
  return (
    <Loaded query={dependencies}>
      {(all) => (
        <LocalTable
          label={t("dependencies")}
          list={list}
          rows={[...all.entries()]}
          rowKey={([position]) => position}
          empty={<EmptyState icon={Blocks} title={t("noDependencies")} />}
          columns={[
            column(common("name"), "name"),
            column(t("version"), "version"),
            column(t("repository"), "repository"),
            column(t("condition"), "condition"),
          ]}
        />
      )}
    </Loaded>
  );
}
