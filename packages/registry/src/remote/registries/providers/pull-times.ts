// Asks a Sampan or a Harbor when the artifacts of a repository were last pulled. Either may be registered
// as a plain registry, so the product is detected.

import { type Env, IoError, ok } from "@sampan/env";
import type { RepositoryName } from "@sampan/oci/model";
import type { ApiPullTimes } from "../../../base/index.ts";
import { openHarborApi, page, repositoryPath } from "./harbor.ts";
import {
  type Answer,
  arrayIn,
  fieldOf,
  type ProviderDeps,
  type Signal,
  textIn,
  timeIn,
} from "./provider.ts";

export interface PullTimesRequest {
  readonly name: RepositoryName;
  /** The sites that have been asked already. */
  readonly asked: readonly string[];
  /** Asks only for the running images, which Harbor does not know. */
  readonly onlyRunning?: boolean;
  readonly signal: Signal;
}

/** Returns null if the registry does not have Harbor's API. */
export async function readPullTimes(
  env: Env,
  deps: ProviderDeps,
  { name, asked, onlyRunning = false, signal }: PullTimesRequest,
): Answer<ApiPullTimes | null> {
  const info = await openHarborApi(env, { ...deps, credentials: null })
    .call({ method: "GET", path: "/api/v2.0/systeminfo", signal })
    .catch((error: unknown) => {
      // Some registries answer an unknown path with a web page.
      if (error instanceof IoError && error.code === "protocol") return ok(null);
      throw error;
    });
  if (!info.ok && info.error.code === "too-many-requests") return info;
  if (!info.ok || fieldOf(info.value, "auth_mode") === undefined) return ok(null);

  const api = openHarborApi(env, deps);
  const query = `asked=${encodeURIComponent(asked.join(","))}${onlyRunning ? "&only_running=true" : ""}`;
  const path = `${repositoryPath(name)}/pull-times?${query}`;
  const answer = await api.call({ method: "GET", path, signal });
  if (answer.ok) return ok(pullTimesIn(answer.value));
  if (answer.error.code !== "not-found") return answer;
  if (onlyRunning) return ok(null);

  // Harbor has only its own pulls, in the artifact list.
  const nowMs = env.clock.now();
  const listed = await api.list({
    path: `${repositoryPath(name)}/artifacts?with_tag=false&${page}`,
    signal,
    items: (artifacts) =>
      arrayIn(artifacts).flatMap((artifact) => {
        const pulledMs = timeIn(fieldOf(artifact, "pull_time"));
        const digest = textIn(fieldOf(artifact, "digest"));
        return pulledMs === null ? [] : [{ digest, age_ms: Math.max(nowMs - pulledMs, 0) }];
      }),
  });
  if (!listed.ok && listed.error.code !== "not-found") return listed;
  return ok({ pulls: listed.ok ? listed.value : [], complete: true, asked: [...asked] });
}

function pullTimesIn(json: unknown): ApiPullTimes {
  const pulls = arrayIn(fieldOf(json, "pulls")).map((pull) => {
    const ageMs = fieldOf(pull, "age_ms");
    if (typeof ageMs !== "number" || ageMs < 0)
      throw new IoError("protocol", "the registry's API returned a pull without an age");
    return { digest: textIn(fieldOf(pull, "digest")), age_ms: ageMs };
  });
  const asked = arrayIn(fieldOf(json, "asked")).map(textIn);
  const running = arrayIn(fieldOf(json, "running") ?? []).map(textIn);
  const stopped = arrayIn(fieldOf(json, "stopped") ?? []).map(textIn);
  return { pulls, running, stopped, complete: fieldOf(json, "complete") === true, asked };
}
