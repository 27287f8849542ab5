// Preheats an image on the nodes, or removes it from their caches, and then shows the job.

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

export type CacheAction = "preheat" | "remove";

export interface CacheDialogProps {
  readonly action: CacheAction;
  /** Without it, the dialog asks for the image. */
  readonly image?: ApiSwarmImage;
  readonly onClose: () => void;
}

export function CacheDialog({ action, image: given, onClose }: CacheDialogProps): ReactNode {
  const t = useText();
  const { registryHost } = useSession();
  const isPreheat = action === "preheat";
  const refusals = useRefusals(isPreheat ? "preheat" : "all");
  const [typed, setTyped] = useState("");
  const [zone, setZone] = useState("");
  const [wasSubmitted, setSubmitted] = useState(false);
  const [job, setJob] = useState<ApiSwarmJob | null>(null);
  const image = given ?? parseImageName(typed, registryHost);
  const name = image && formatImageName(image);
  // A whole digest does not fit in the title.
  const short = name?.replace(/(@\w+:\w{12})\w+$/, "$1");
  const title =
    short && (given || job) ? t(`${action}Named`, { image: short }) : t(`${action}Title`);

  if (job !== null) {
    return (
      <Dialog title={title} onClose={onClose}>
        <JobProgress started={job} canStop={isPreheat} onClose={onClose} />
      </Dialog>
    );
  }
  if (refusals !== null) {
    const instead = isPreheat
      ? { where: t("runOnSupernode"), command: `sampan preheat ${registryHost}/${name ?? "IMAGE"}` }
      : { where: t("runOnNodes"), command: "sampan agent cache remove DIGEST" };
    return (
      <Dialog title={title} onClose={onClose}>
        <CommandInstead refusals={refusals} {...instead} />
      </Dialog>
    );
  }
  const body = image ?? { repository: "" };
  return (
    <FormDialog
      title={title}
      submitLabel={t(action)}
      isDestructive={!isPreheat}
      validate={() => {
        setSubmitted(true);
        return image !== null;
      }}
      submit={() =>
        isPreheat
          ? send("POST /system/p2p/preheats", { body: { ...body, zone: zone.trim() || undefined } })
          : send("POST /system/p2p/cache-removals", { body })
      }
      onDone={setJob}
      onClose={onClose}
    >
      <Text size="sm">{t(isPreheat ? "preheatHint" : "removeWarning")}</Text>
      {given === undefined && (
        <TextInput
          data-autofocus
          label={t("image")}
          description={isPreheat && t("imageHint")}
          placeholder="library/app:v1"
          value={typed}
          error={wasSubmitted && image === null && t("imageInvalid")}
          onChange={(event) => setTyped(event.currentTarget.value)}
        />
      )}
      {isPreheat && (
        <TextInput
          label={t("zone")}
          description={t("zoneHint")}
          value={zone}
          onChange={(event) => setZone(event.currentTarget.value)}
        />
      )}
    </FormDialog>
  );
}
