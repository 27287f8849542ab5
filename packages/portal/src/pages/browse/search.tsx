// The search page. What it shows depends on the kind of text: see search-query.ts.

import { Button, Stack } from "@mantine/core";
import { Lock, PackageSearch, Search, SearchX } from "lucide-react";
import type { ReactNode } from "react";
import { Link, useLocation, useSearchParams } from "react-router";
import { useSession } from "../../api/session.ts";
import { useListState } from "../../components/list-state.ts";
import { PageHeader } from "../../components/page.tsx";
import { EmptyState } from "../../components/states.tsx";
import { Toolbar } from "../../components/toolbar.tsx";
import { signInLink } from "../../links.ts";
import { RunningFilter, RunningGaps } from "../running/running-filter.tsx";
import { AffectedImages } from "./affected-images.tsx";
import { ArtifactResults } from "./artifact-results.tsx";
import { NameResults } from "./name-results.tsx";
import { PackageImages } from "./package-images.tsx";
import { ReferenceResult } from "./reference-result.tsx";
import { useText } from "./search-messages.ts";
import { packageSearchLink, parseSearch, type SearchQuery } from "./search-query.ts";

const summaries: Partial<Record<SearchQuery["type"], "affectedBy" | "containing">> = {
  vulnerability: "affectedBy",
  package: "containing",
};

export function SearchPage(): ReactNode {
  const t = useText();
  const [parameters] = useSearchParams();
  const typed = parameters.get("q") ?? "";
  const query = parseSearch(typed);
  const summary = t(summaries[query.type] ?? "resultsFor", { text: query.text });
  // `golang.org/x/net` and `group:artifact` also read as image references.
  const mayBePackage =
    (query.type === "name" || query.type === "reference") && /^\S+$/.test(typed.trim());
  return (
    <>
      <PageHeader
        title={t("search")}
        description={query.text !== "" && <span className="wrap-anywhere">{summary}</span>}
        actions={
          mayBePackage && (
            <Button
              variant="default"
              component={Link}
              to={packageSearchLink(typed)}
              leftSection={<PackageSearch size={15} />}
            >
              {t("searchAsPackage")}
            </Button>
          )
        }
      />
      <Stack gap="lg" key={query.text}>
        {/* A tag or label such as JIRA-1234 or "release 2" also reads as an advisory or a package. */}
        {query.type in summaries && query.text === typed.trim() && (
          <ArtifactResults query={{ q: query.text.slice(0, 255) }} empty={null} />
        )}
        <Results query={query} />
      </Stack>
    </>
  );
}

function Results({ query }: { readonly query: SearchQuery }): ReactNode {
  const t = useText();
  const here = useLocation();
  const list = useListState();
  const { user, isAdmin } = useSession();
  if (query.text === "")
    return <EmptyState icon={Search} title={t("start")} hint={t("startHint")} />;
  switch (query.type) {
    case "name":
      return <NameResults text={query.text} artifacts={query.artifacts} />;
    case "reference":
      return <ReferenceResult reference={query} />;
    case "artifact":
      return (
        <ArtifactResults
          query={query.artifacts}
          empty={<EmptyState icon={SearchX} title={t("nothing")} />}
        />
      );
    case "package":
    case "vulnerability":
      if (user !== null || isAdmin) {
        return (
          <div>
            <Toolbar>
              <RunningFilter list={list} />
            </Toolbar>
            <RunningGaps list={list} />
            {query.type === "package" ? (
              <PackageImages text={query.text} />
            ) : (
              <AffectedImages id={query.text} />
            )}
          </div>
        );
      }
      return (
        <EmptyState icon={Lock} title={t("signInToSearch")}>
          <Button component={Link} to={signInLink(here)}>
            {t("signIn")}
          </Button>
        </EmptyState>
      );
  }
}
