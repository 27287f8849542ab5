// Small displays of an artifact's kind, platforms, tags, labels and signatures.

import { Badge, Group, Text } from "@mantine/core";
import type { ApiArtifact, ApiTag } from "@sampan/registry/schema";
import { Lock, ShieldAlert, ShieldCheck, ShieldQuestion } from "lucide-react";
import type { ReactNode } from "react";
import { LabelBadge } from "../../components/label-badge.tsx";
import { isImage, isIndex, isModel, platformsOf } from "./artifact-facts.ts";
import { useText } from "./messages.ts";

interface Props {
  readonly artifact: ApiArtifact;
}

const variantsShownMax = 2;

export function Muted({ children }: { readonly children: ReactNode }): ReactNode {
  return (
    <Text span inherit c="dimmed">
      {children}
    </Text>
  );
}

export function Kind({ artifact }: Props): ReactNode {
  const t = useText();
  if (isImage(artifact)) return t(isIndex(artifact) ? "kindIndex" : "kindImage");
  if (artifact.type === "CHART") return t("kindChart");
  if (isModel(artifact)) return t("kindModel");
  return artifact.type === "UNKNOWN" ? t("kindOther") : artifact.type;
}

/** The variants are an image's platforms, or a model's size and quantization. */
export function KindAndVariants({ artifact }: Props): ReactNode {
  const { model } = artifact;
  const variants = model
    ? [model.parameter_size, model.quantization || model.precision].filter(Boolean)
    : platformsOf(artifact);
  const more = variants.length - variantsShownMax;
  return (
    <>
      <Text inherit truncate maw={200}>
        <Kind artifact={artifact} />
      </Text>
      <Text size="xs" c="dimmed" truncate maw={200} title={variants.join(", ")}>
        {variants.slice(0, variantsShownMax).join(", ")}
        {more > 0 && ` +${more}`}
      </Text>
    </>
  );
}

export function ImmutableMark(): ReactNode {
  const t = useText();
  return (
    <Lock size={12} role="img" aria-label={t("immutable")} style={{ flex: "none" }}>
      <title>{t("immutable")}</title>
    </Lock>
  );
}

export function TagBadges({ tags, max }: { tags: readonly ApiTag[]; max: number }): ReactNode {
  return (
    <Group gap={4}>
      {tags.slice(0, max).map(({ name, immutable }) => (
        <Badge key={name} title={name} color="gray" rightSection={immutable && <ImmutableMark />}>
          {name}
        </Badge>
      ))}
      {tags.length > max && <Text size="xs" c="dimmed">{`+${tags.length - max}`}</Text>}
    </Group>
  );
}

export function Labels({ artifact }: Props): ReactNode {
  return artifact.labels?.map((label) => <LabelBadge key={label.id} label={label} />);
}

export function SignedState({ artifact }: Props): ReactNode {
  const t = useText();
  const signatures = artifact.signatures?.filter(({ reason }) => reason !== "attestation") ?? [];
  // Valid signatures come first.
  const [best] = signatures;
  if (best === undefined) return <Muted>{t("unsigned")}</Muted>;
  if (best.valid) {
    const title = t("signedBy", { signer: best.signer ?? "" });
    return (
      <Badge color="green" title={title} leftSection={<ShieldCheck size={12} />}>
        {t("signed")}
      </Badge>
    );
  }
  const isUnverified = best.reason === "unverified";
  const Icon = isUnverified ? ShieldQuestion : ShieldAlert;
  return (
    <Badge
      color={isUnverified ? "gray" : "orange"}
      title={best.message}
      leftSection={<Icon size={12} />}
    >
      {t(isUnverified ? "unverified" : "untrusted")}
    </Badge>
  );
}
