// The first tab of a virtual project, which has no repositories of its own.

import { Anchor, List, Stack } from "@mantine/core";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { Section } from "../../components/page.tsx";
import { projectLink } from "../../links.ts";
import { useText as useProjectText } from "../project/messages.ts";
import { Instructions } from "./instructions.tsx";
import { useText } from "./messages.ts";

export function VirtualProject({ members }: { readonly members: readonly string[] }): ReactNode {
  const t = useText();
  const projectText = useProjectText();
  return (
    <Stack maw={860}>
      <Section
        title={projectText("served")}
        description={projectText(members.length > 0 ? "servedHint" : "servedEmpty")}
      >
        <List type="ordered" listStyleType="decimal" spacing="xs">
          {members.map((name) => (
            <List.Item key={name}>
              <Anchor component={Link} to={projectLink(name)} className="wrap-anywhere">
                {name}
              </Anchor>
            </List.Item>
          ))}
        </List>
      </Section>
      <Section title={t("howToPull")}>
        <Instructions />
      </Section>
    </Stack>
  );
}
