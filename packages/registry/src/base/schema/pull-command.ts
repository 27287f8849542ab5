// The commands that pull an artifact. The command line and the portal share this.

import type { ApiArtifact } from "./artifact.ts";
import { modelType } from "./model.ts";

export type PullTool = "docker" | "podman" | "helm" | "oras" | "modctl" | "docker model" | "ollama";

export interface PullTarget {
  /** The host and the repository. */
  readonly name: string;
  /** A tag or a digest. */
  readonly reference: string;
  /** True if the registry has no TLS. The clients of models then need a flag. */
  readonly isPlainHttp?: boolean;
  /** True if a pull needs a login, which Ollama cannot send. */
  readonly isPrivate?: boolean;
}

export interface PullCommand {
  readonly tool: PullTool;
  readonly command: string;
}

/** Returns the commands that can pull the artifact by this reference. The first is the default. */
export function pullCommands(
  artifact: Pick<ApiArtifact, "type" | "model">,
  target: PullTarget,
): readonly [PullCommand, ...PullCommand[]] {
  const [first, ...others] = toolsOf(artifact, target);
  const commandOf = (tool: PullTool): PullCommand => ({
    tool,
    command: artifact.type === modelType ? modelCommand(tool, target) : command(tool, target),
  });
  return [commandOf(first), ...others.map(commandOf)];
}

function toolsOf(
  { type, model }: Pick<ApiArtifact, "type" | "model">,
  { name, reference, isPrivate }: PullTarget,
): readonly [PullTool, ...PullTool[]] {
  if (type === "IMAGE") return ["docker", "podman"];
  if (type === "CHART") return ["helm", "oras"];
  if (model?.format === "modelpack") return ["modctl", "docker model", "oras"];
  if (model?.format === "docker") return ["docker model", "oras"];
  // Ollama's names are HOST/NAMESPACE/MODEL:TAG, with no digest and no further path component.
  const fitsOllama = name.split("/").length === 3 && !isDigest(reference);
  return model?.format === "ollama" && fitsOllama && !isPrivate ? ["ollama", "oras"] : ["oras"];
}

function command(tool: PullTool, target: PullTarget): string {
  if (tool !== "helm") return `${tool} pull ${fullName(target)}`;
  // Helm stores the + of a version as _, and takes only a version after --version.
  const isVersion = /^v?\d+\.\d+\.\d+(?:[-_]|$)/.test(target.reference);
  if (!isVersion) return `helm pull oci://${fullName(target)}`;
  return `helm pull oci://${target.name} --version ${target.reference.replaceAll("_", "+")}`;
}

const plainHttpFlags: Readonly<Partial<Record<PullTool, string>>> = {
  modctl: " --plain-http",
  ollama: " --insecure",
  oras: " --from-plain-http",
};

function modelCommand(tool: PullTool, target: PullTarget): string {
  const flag = target.isPlainHttp === true ? (plainHttpFlags[tool] ?? "") : "";
  if (tool !== "oras") return `${tool} pull${flag} ${fullName(target)}`;
  // `oras pull` skips layers without a title annotation, which a model's layers rarely have.
  return `oras copy${flag} --to-oci-layout ${fullName(target)} ${target.name.split("/").at(-1)}`;
}

function isDigest(reference: string): boolean {
  return reference.includes(":");
}

function fullName({ name, reference }: PullTarget): string {
  return `${name}${isDigest(reference) ? "@" : ":"}${reference}`;
}
