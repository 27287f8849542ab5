// Tells which pull policies an artifact violates. It runs the checks of a real pull, but counts no
// pull and logs no violation.

import {
  type ApiRequest,
  type Context,
  type ListReply,
  projectIn,
  read,
  reply,
  route,
} from "../../access/index.ts";
import {
  type ApiPolicyViolation,
  arrayOf,
  effectiveProject,
  policyViolationSchema,
} from "../../base/index.ts";
import { reasonToRefuse } from "../blocks/gate.ts";
import type { PullCheck } from "../distribution/pull-check.ts";
import { type Violation, violationsOf } from "../distribution/pull-policy.ts";
import type { ManifestKinds } from "../manifests/manifest-kinds.ts";
import { statManifest } from "../manifests/manifests.ts";
import type { ArtifactParams } from "./path-params.api.ts";
import { artifactAt, artifactParams, artifactPath } from "./path-params.api.ts";

interface Deps {
  readonly checks: readonly PullCheck[];
  readonly kinds: ManifestKinds;
}

export const violationsRoute = route({
  operation: "sampanListPolicyViolations",
  method: "GET",
  path: `${artifactPath}/policy-violations`,
  access: { project: "repository:pull" },
  schema: { params: artifactParams, reply: arrayOf(policyViolationSchema) },
  handle: list,
});

async function list(
  context: Context,
  request: ApiRequest<ArtifactParams>,
  { checks, kinds }: Deps,
): Promise<ListReply<ApiPolicyViolation>> {
  const { identity } = request;
  return read(context, async (reader) => {
    const source = await artifactAt(reader, request);
    if (!source.ok) return source.error;
    const { repository, digest } = source.value;
    const manifest =
      (await statManifest(reader, repository, { type: "digest", digest })) ?? source.value;
    const project = await effectiveProject(reader, projectIn(request));
    const pull = { project, repository, manifest, reader, kinds, identity, userAgent: "" };
    const found = await violationsOf(pull, async (judged) => {
      const all: Violation[] = [];
      for (const check of checks) {
        const mode = check.modeOf(project);
        const reason = mode === "off" ? null : await check.check(judged);
        if (reason !== null)
          all.push({ policy: check.name, reason, isEnforced: mode === "enforce" });
      }
      return all;
    });
    const blocked = await reasonToRefuse(reader, repository, manifest);
    if (blocked !== null) found.unshift({ policy: "block", reason: blocked, isEnforced: true });
    const violations = found.map(
      ({ policy, reason, isEnforced }): ApiPolicyViolation => ({
        policy,
        enforced: isEnforced,
        reason,
      }),
    );
    return reply(200, violations);
  });
}
