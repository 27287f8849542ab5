// The queries that the repository and artifact pages share.

import {
  type ArtifactRef,
  artifactParams,
  artifactRoute,
  repositoryParams,
  repositoryRoute,
} from "@sampan/registry/api";
import {
  type ApiArtifact,
  type ApiLabel,
  type ApiModelFile,
  pullCommands,
} from "@sampan/registry/schema";
import type { UseQueryResult } from "@tanstack/react-query";
import { usePage, usePlainText, useRead } from "../../api/queries.ts";
import { useProject, useSession } from "../../api/session.ts";
import { useAllowsAnonymousPulls } from "../../api/visibility.ts";
import { isUnfinished } from "../../components/values.tsx";
import { isImage } from "./artifact-facts.ts";

export interface ArtifactProps {
  /** The full name, with the project. */
  readonly repository: string;
  readonly artifact: ApiArtifact;
}

export function paramsOf({ repository, artifact }: ArtifactProps): ArtifactRef {
  return artifactParams(repository, artifact.digest);
}

export const artifactDetails = {
  with_label: true,
  with_immutable_status: true,
  with_signature: true,
  with_scan_overview: true,
  with_running: true,
} as const;

export function nameInProject(repository: string): string {
  return repository.slice(repository.indexOf("/") + 1);
}

const additionEndpoint = `GET ${artifactRoute}/additions/:addition` as const;

/** The route has no schema for its reply, which depends on the addition. */
interface JsonAdditions {
  readonly build_history: unknown[];
  readonly dependencies: unknown[];
  readonly files: ApiModelFile[];
}

export function useJsonAddition<Name extends keyof JsonAdditions>(
  props: ArtifactProps,
  addition: Name,
  enabled?: boolean,
): UseQueryResult<JsonAdditions[Name]> {
  const params = { ...paramsOf(props), addition };
  const parse = (response: Response) => response.json();
  return useRead(additionEndpoint, { params, enabled }, { kind: "json", parse });
}

export function useTextAddition(
  props: ArtifactProps,
  addition: string,
  enabled?: boolean,
): UseQueryResult<string> {
  const params = { ...paramsOf(props), addition };
  return usePlainText(additionEndpoint, { params, enabled });
}

/** The returned function takes a tag or a digest. Its first command is the default. */
export function usePullCommands(
  repository: string,
): (artifact: ApiArtifact, reference: string) => ReturnType<typeof pullCommands> {
  const { registryHost, isPlainHttp } = useSession();
  const isPrivate = !useAllowsAnonymousPulls();
  const name = `${registryHost}/${repository}`;
  return (artifact, reference) =>
    pullCommands(artifact, { name, reference, isPlainHttp, isPrivate });
}

/** Filtering by type reads every artifact, so that is done only if the newest one is not an image. */
export function useHasImages(repository: string, enabled: boolean): boolean {
  const params = repositoryParams(repository);
  const query = { page_size: 1, with_tag: false, with_accessory: false };
  const newest = usePage(`GET ${repositoryRoute}/artifacts`, { params, query, enabled }).data
    ?.rows[0];
  const images = usePage(`GET ${repositoryRoute}/artifacts`, {
    params,
    query: { ...query, q: "type=IMAGE" },
    enabled: newest !== undefined && !isImage(newest),
  });
  return [newest, images.data?.rows[0]].some((it) => it !== undefined && isImage(it));
}

export function isBeingScanned({
  scan_overview: scans,
  sbom_overview: sbom,
}: ApiArtifact): boolean {
  return [...Object.values(scans ?? {}), sbom].some((scan) => isUnfinished(scan?.scan_status));
}

export interface AvailableLabels {
  readonly labels: readonly ApiLabel[];
  readonly isLoading: boolean;
  readonly error: Error | null;
}

/** The project's labels and the global ones, as far as the user may list them. */
export function useAvailableLabels(): AvailableLabels {
  const { user, isAdmin } = useSession();
  const { project, can } = useProject();
  const all = { page_size: 0, sort: "name" };
  const own = usePage("GET /labels", {
    query: { ...all, scope: "p", project_id: project.project_id },
    enabled: can("label:list"),
  });
  const global = usePage("GET /labels", {
    query: { ...all, scope: "g" },
    enabled: user !== null || isAdmin,
  });
  return {
    labels: [...(own.data?.rows ?? []), ...(global.data?.rows ?? [])],
    isLoading: own.isLoading || global.isLoading,
    error: own.error ?? global.error,
  };
}

export interface ArtifactDialogProps extends ArtifactProps {
  readonly onClose: () => void;
}
