// The commands that push to the current project, or that pull if the user cannot push to it.

import { SegmentedControl, Stack, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useProject, useSession } from "../../api/session.ts";
import { useAllowsAnonymousPulls } from "../../api/visibility.ts";
import { CopyLine } from "../../components/code.tsx";
import { helmRepoCommand, loginCommand } from "./commands.ts";
import { useText } from "./messages.ts";

export function Instructions(): ReactNode {
  const t = useText();
  const { user, registryHost, isPlainHttp } = useSession();
  const { project, can } = useProject();
  const [client, setClient] = useState<"docker" | "helm">("docker");
  const prefix = `${registryHost}/${project.name}`;
  // Helm, unlike Docker, has to be told on each command that a registry has no TLS.
  const flags = client === "helm" && isPlainHttp ? " --plain-http" : "";

  const pushSteps = {
    docker: [
      [t("stepTag"), `docker tag IMAGE:TAG ${prefix}/IMAGE:TAG`],
      [t("stepPush"), `docker push ${prefix}/IMAGE:TAG`],
    ],
    helm: [
      [t("stepPackage"), "helm package CHART_DIRECTORY"],
      [t("stepPush"), `helm push CHART-VERSION.tgz oci://${prefix}${flags}`],
    ],
  } as const;
  const isProxy = Boolean(project.registry_id || project.virtual_members);
  const pull = t(isProxy ? "stepPull" : "stepPullOwn");
  const pullSteps = {
    docker: [[pull, `docker pull ${prefix}/REPOSITORY:TAG`]],
    helm: [[pull, `helm pull oci://${prefix}/REPOSITORY --version VERSION${flags}`]],
  } as const;
  const isPublic = useAllowsAnonymousPulls();
  const onlyPulls = isProxy || !can("repository:push");
  const origin = `${isPlainHttp ? "http" : "https"}://${registryHost}`;
  const needsLogin = user !== null && !(onlyPulls && isPublic);
  const login = [
    t("stepLogin"),
    loginCommand(client, registryHost, user?.username) + flags,
  ] as const;
  const steps = [...(needsLogin ? [login] : []), ...(onlyPulls ? pullSteps : pushSteps)[client]];
  return (
    <Stack w="100%" maw={620} gap="sm" mt={4}>
      <SegmentedControl
        aria-label={t("client")}
        value={client}
        onChange={(value) => setClient(value === "helm" ? "helm" : "docker")}
        data={[
          { value: "docker", label: "Docker" },
          { value: "helm", label: "Helm" },
        ]}
      />
      {steps.map(([label, command], index) => (
        <Stack key={label} gap={4}>
          <Text size="sm">{steps.length > 1 ? `${index + 1}. ${label}` : label}</Text>
          <CopyLine text={command} />
        </Stack>
      ))}
      {client === "helm" && (
        <Stack gap={4}>
          <Text size="sm">{t("helmRepo")}</Text>
          <CopyLine
            text={helmRepoCommand(origin, project.name, isPublic ? undefined : user?.username)}
          />
        </Stack>
      )}
    </Stack>
  );
}
