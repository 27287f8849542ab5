// Preheats an image on the nodes, and then shows the job.

import { Text, TextInput } from "@mantine/core";
import type { ApiSwarmImage, ApiSwarmJob } from "@sampan/registry/schema";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client.ts";
import { useSession } from "../../api/session.ts";
import { Dialog, FormDialog } from "../../components/dialogs.tsx";
import { useText } from "./action-messages.ts";
import { formatImageName, parseImageName } from "./image-name.ts";
import { JobProgress } from "./job-progress.tsx";
import { CommandInstead, useRefusals } from "./swarm-control.tsx";

export interface PreheatDialogProps {
  /** Without it, the dialog asks for the image. */
  readonly image?: ApiSwarmImage;
  readonly onClose: () => void;
}

export function PreheatDialog({ image: given, onClose }: PreheatDialogProps): ReactNode {
  const t = useText();
  const { registryHost } = useSession();
  const refusals = useRefusals("preheat");
  const [typed, setTyped] = useState("");
  const [zone, setZone] = useState("");
  const [wasSubmitted, setSubmitted] = useState(false);
  const [job, setJob] = useState<ApiSwarmJob | null>(null);
  const image = given ?? parseImageName(typed, registryHost);
  const name = image && formatImageName(image);
  // A whole digest does not fit in the title.
  const short = name?.replace(/(@\w+:\w{12})\w+$/, "$1");
  const title = short && (given || job) ? t("preheatNamed", { image: short }) : t("preheatTitle");

  if (job !== null) {
    return (
      <Dialog title={title} onClose={onClose}>
        <JobProgress started={job} onClose={onClose} />
      </Dialog>
    );
  }
  if (refusals !== null) {
    const command = `sampan preheat ${registryHost}/${name ?? "IMAGE"}`;
    return (
      <Dialog title={title} onClose={onClose}>
        <CommandInstead refusals={refusals} where={t("runOnSupernode")} command={command} />
      </Dialog>
    );
  }
  const body = image ?? { repository: "" };
  return (
    <FormDialog
      title={title}
      submitLabel={t("preheat")}
      validate={() => {
        setSubmitted(true);
        return image !== null;
      }}
      submit={() =>
        send("POST /system/p2p/preheats", { body: { ...body, zone: zone.trim() || undefined } })
      }
      onDone={setJob}
      onClose={onClose}
    >
      <Text size="sm">{t("preheatHint")}</Text>
      {given === undefined && (
        <TextInput
          data-autofocus
          label={t("image")}
          description={t("imageHint")}
          placeholder="library/app:v1"
          value={typed}
          error={wasSubmitted && image === null && t("imageInvalid")}
          onChange={(event) => setTyped(event.currentTarget.value)}
        />
      )}
      <TextInput
        label={t("zone")}
        description={t("zoneHint")}
        value={zone}
        onChange={(event) => setZone(event.currentTarget.value)}
      />
    </FormDialog>
  );
}
