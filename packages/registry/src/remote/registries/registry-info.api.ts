// Describes the types of registries to clients: their usual addresses and logins, and the
// replication filters and triggers that work with a registry as the source.

import { type Env, IoError } from "@sampan/env";
import type { ApiRegistryInfo } from "../../base/index.ts";
import type { RemoteTarget } from "./client.ts";
import { probeRemote } from "./ping.ts";
import {
  dockerHubUrl,
  githubRegistryUrl,
  type RegistryType,
  supportsChunkedUpload,
} from "./registry-type.core.ts";

function fixedEndpoint(url: string) {
  return {
    endpoint_type: "EndpointPatternTypeFix",
    endpoints: [{ key: new URL(url).host, value: url }],
  };
}

/** The other types take any URL and a user name with a password. */
export const providerPatterns = {
  "docker-hub": { endpoint_pattern: fixedEndpoint(dockerHubUrl) },
  "github-ghcr": { endpoint_pattern: fixedEndpoint(githubRegistryUrl) },
  "google-gcr": {
    endpoint_pattern: { endpoint_type: "EndpointPatternTypeStandard", endpoints: [] },
    credential_pattern: {
      access_key_type: "AccessKeyTypeFix",
      access_key_data: "_json_key",
      access_secret_type: "AccessSecretTypeFile",
    },
  },
};

/** `labels` are the choices of the label filter, which only the type `harbor` has. */
export function infoOf(type: RegistryType, labels: string[]): ApiRegistryInfo {
  return {
    type,
    description: "",
    supported_resource_filters: [
      { type: "name", style: "input" },
      { type: "tag", style: "input" },
      ...(type === "harbor" ? [{ type: "label", style: "list", values: labels }] : []),
      { type: "resource", style: "radio", values: ["image", "artifact"] },
    ],
    supported_triggers: ["manual", "scheduled"],
    supported_copy_by_chunk: supportsChunkedUpload(type),
  };
}

/** Only this registry's own events can trigger a policy. */
export function localInfoOf(labels: string[]): ApiRegistryInfo {
  return {
    ...infoOf("harbor", labels),
    supported_triggers: ["manual", "scheduled", "event_based"],
  };
}

/** Returns no labels if the registry is down or refuses: the filter accepts any name anyway. */
export async function listRemoteLabels(env: Env, target: RemoteTarget): Promise<string[]> {
  try {
    const labels = await probeRemote(env, target, (client, signal) => client.listLabels(signal));
    return labels?.ok ? labels.value : [];
  } catch (error) {
    if (error instanceof IoError) return [];
    throw error;
  }
}
