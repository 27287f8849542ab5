// A model's card, licence, files and parameters.

import { Group, Paper, SegmentedControl, Stack, Text } from "@mantine/core";
import {
  type ApiModel,
  type ApiModelFile,
  modelFilePaths,
  modelTextBytesMax,
} from "@sampan/registry/schema";
import { Files, FileText, FileWarning } from "lucide-react";
import { type ReactNode, useMemo } from "react";
import { ApiError } from "../../api/client.ts";
import { LocalTable } from "../../components/data-table.tsx";
import { useListState } from "../../components/list-state.ts";
import { Markdown, PlainText } from "../../components/markdown.tsx";
import { EmptyState, Loaded } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { useFormats } from "../../components/values.tsx";
import { useCommonText } from "../../i18n/shared-messages.ts";
import { Muted } from "./artifact-badges.tsx";
import { type ArtifactProps, useJsonAddition, useTextAddition } from "./artifact-queries.ts";
import { type Fact, FactList, Facts, factsOf } from "./facts.tsx";
import { useText } from "./messages.ts";
import { cardFields, parseCard } from "./model-card.ts";

const formatNames: Readonly<Record<string, string>> = {
  modelpack: "ModelPack",
  docker: "Docker",
  ollama: "Ollama",
};

export function ModelParameters({ model }: { readonly model: ApiModel }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { number } = useFormats();
  const { context_size: tokens } = model;
  const facts: Fact[] = [
    [common("name"), model.name],
    [common("description"), model.description],
    [t("family"), model.family],
    [t("architecture"), model.architecture],
    [t("parameters"), model.parameter_size],
    [t("precision"), model.precision],
    [t("quantization"), model.quantization],
    [t("contextSize"), tokens !== undefined && t("tokens", { number: number(tokens) })],
    [t("fileFormat"), model.file_format],
    [t("license"), model.licenses?.join(", ")],
    [t("packaging"), formatNames[model.format] ?? model.format],
  ];
  return (
    <>
      <Facts title={t("kindModel")} facts={facts} />
      <Facts title={t("modelOptions")} facts={factsOf(model.options)} hasLongNames />
    </>
  );
}

export function CardTab(props: ArtifactProps): ReactNode {
  const t = useText();
  const { model } = props.artifact;
  const hint = t(model?.format === "ollama" ? "noOllamaCard" : "noCardHint");
  return (
    <ModelText
      {...props}
      addition="readme.md"
      exists={model?.has_card === true}
      missing={<EmptyState icon={FileText} title={t("noCard")} hint={hint} />}
    >
      {(text) => <Card text={text} />}
    </ModelText>
  );
}

export function LicenseTab(props: ArtifactProps): ReactNode {
  const t = useText();
  const { model } = props.artifact;
  const names = model?.licenses?.join(", ");
  const hint = names && t("declaredLicense", { names });
  return (
    <ModelText
      {...props}
      addition="license"
      exists={model?.has_license === true}
      missing={<EmptyState icon={FileText} title={t("noLicense")} hint={hint} />}
    >
      {(text) => <PlainText text={text} />}
    </ModelText>
  );
}

interface ModelTextProps extends ArtifactProps {
  readonly addition: string;
  readonly exists: boolean;
  readonly missing: ReactNode;
  readonly children: (text: string) => ReactNode;
}

function ModelText({ addition, exists, missing, children, ...props }: ModelTextProps): ReactNode {
  const t = useText();
  const { bytes } = useFormats();
  const query = useTextAddition(props, addition, exists);
  const content = (): ReactNode => {
    if (!exists) return missing;
    if (query.error instanceof ApiError && query.error.status === 413) {
      const hint = t("tooLargeHint", { size: bytes(modelTextBytesMax) });
      return <EmptyState icon={FileWarning} title={t("tooLarge")} hint={hint} />;
    }
    return <Loaded query={query}>{(text) => (text.trim() ? children(text) : missing)}</Loaded>;
  };
  return (
    <Paper withBorder p={{ base: "md", sm: "lg" }}>
      {content()}
    </Paper>
  );
}

/** Many cards have tables in HTML, which only the source shows. */
function Card({ text }: { readonly text: string }): ReactNode {
  const t = useText();
  const view = useListState();
  const isSource = view.get("view") === "source";
  const { metadata, body } = useMemo(() => parseCard(text), [text]);
  const facts = cardFields.map(
    (field): Fact => [t(field === "tags" ? "keywords" : field), metadata[field]?.join(", ")],
  );
  return (
    <Stack>
      <Group gap="sm">
        <SegmentedControl
          size="xs"
          aria-label={t("cardView")}
          data={[
            { value: "", label: t("preview") },
            { value: "source", label: t("source") },
          ]}
          value={isSource ? "source" : ""}
          onChange={(value) => view.set({ view: value })}
        />
        {!isSource && /<\/[a-z]|<img|!\[/i.test(body) && (
          <Text size="xs" c="dimmed">
            {t("previewHint")}
          </Text>
        )}
      </Group>
      {isSource ? (
        <PlainText text={text} />
      ) : (
        <>
          {Object.keys(metadata).length > 0 && (
            <Paper withBorder p="sm" bg="var(--portal-page)">
              <FactList facts={facts} />
            </Paper>
          )}
          <Markdown text={body} />
        </>
      )}
    </Stack>
  );
}

export function FilesTab(props: ArtifactProps): ReactNode {
  const tree = useJsonAddition(props, "files");
  return <Loaded query={tree}>{(files) => <FileTable tree={files} />}</Loaded>;
}

/** Compares the numbers in names by value, so that shard 10 follows shard 9. */
const byName = new Intl.Collator("en", { numeric: true }).compare;

function FileTable({ tree }: { readonly tree: readonly ApiModelFile[] }): ReactNode {
  const t = useText();
  const common = useCommonText();
  const { bytes, number } = useFormats();
  const list = useListState({ defaultSort: "name" });
  const files = useMemo(() => modelFilePaths(tree).sort((a, b) => byName(a.path, b.path)), [tree]);
  const search = list.search.trim().toLowerCase();
  const rows = files.filter(({ path }) => path.toLowerCase().includes(search));
  if (list.sort.endsWith("size")) rows.sort((a, b) => (a.size ?? 0) - (b.size ?? 0));
  if (list.sort.startsWith("-")) rows.reverse();
  const total = bytes(rows.reduce((sum, { size = 0 }) => sum + size, 0));
  const summary = (
    <Text size="sm" c="dimmed">
      {t("fileCount", { count: rows.length, number: number(rows.length), size: total })}
    </Text>
  );
  return (
    <>
      <Toolbar list={list} placeholder={t("filterByName")} actions={summary} />
      <LocalTable
        label={t("files")}
        list={list}
        rows={rows}
        rowKey={(file) => files.indexOf(file)}
        empty={<EmptyState icon={Files} title={t("noFiles")} />}
        columns={[
          { title: common("name"), sort: "name", cell: ({ path }) => <FilePath path={path} /> },
          {
            title: common("size"),
            sort: "size",
            align: "right",
            cell: ({ size }) => (
              <span className="nowrap">{size === undefined ? "—" : bytes(size)}</span>
            ),
          },
        ]}
      />
    </>
  );
}

function FilePath({ path }: { readonly path: string }): ReactNode {
  const nameStart = path.lastIndexOf("/") + 1;
  return (
    <Text ff="monospace" fz={13} className="wrap-anywhere">
      <Muted>{path.slice(0, nameStart)}</Muted>
      {path.slice(nameStart)}
    </Text>
  );
}
