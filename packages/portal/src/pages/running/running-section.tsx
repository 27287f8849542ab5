// Where an artifact runs, on its Nodes tab.

import type { ReactNode } from "react";
import { useListState } from "../../components/list-state.ts";
import { Section } from "../../components/page.tsx";
import type { ArtifactProps } from "../artifact/artifact-queries.ts";
import { useRunningText } from "./messages.ts";
import { RunningNodes } from "./running-nodes.tsx";

export function RunningSection({ repository, artifact }: ArtifactProps): ReactNode {
  const t = useRunningText();
  const list = useListState({ prefix: "running-" });
  if (artifact.running === undefined) return null;
  return (
    <Section title={t("whereTitle")}>
      <RunningNodes repository={repository} digest={artifact.digest} list={list} />
    </Section>
  );
}
