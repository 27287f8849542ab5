// The command that pulls an artifact, for the tool that the user chooses.

import { Box, Group, SegmentedControl } from "@mantine/core";
import { useLocalStorage } from "@mantine/hooks";
import { type ReactNode, useState } from "react";
import { CopyLine } from "../../components/code.tsx";
import { type ArtifactProps, usePullCommands } from "./artifact-queries.ts";
import { useText } from "./messages.ts";

export function PullCommand(
  props: ArtifactProps & { readonly tag: string | undefined },
): ReactNode {
  const { repository, artifact, tag } = props;
  const t = useText();
  const commandsOf = usePullCommands(repository);
  const [preferred, setPreferred] = useLocalStorage<string>({ key: "sampan-pull-tool" });
  const [by, setBy] = useState("tag");
  const reference = by === "tag" && tag !== undefined ? tag : artifact.digest;
  const commands = commandsOf(artifact, reference);
  const { tool, command } = commands.find((each) => each.tool === preferred) ?? commands[0];
  return (
    <Group gap="xs">
      <Box flex="1 1 24rem" miw={0}>
        <CopyLine text={command} label={t("copyPullCommand")} />
      </Box>
      {commands.length > 1 && (
        <SegmentedControl
          aria-label={t("pullTool")}
          data={commands.map((each) => each.tool)}
          value={tool}
          onChange={setPreferred}
        />
      )}
      {tag !== undefined && (
        <SegmentedControl
          aria-label={t("pullBy")}
          data={[
            { value: "tag", label: t("tag") },
            { value: "digest", label: t("digest") },
          ]}
          value={by}
          onChange={setBy}
        />
      )}
    </Group>
  );
}
