// The routes that add a label to an artifact and remove it.

import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  read,
  reply,
  route,
} from "../../access/index.ts";
import { type CommitFailure, labelRequestSchema, pathParams } from "../../base/index.ts";
import type { ArtifactParams } from "../artifacts/path-params.api.ts";
import { artifactAt, artifactParams, artifactPath } from "../artifacts/path-params.api.ts";
import type { ArtifactLabelFailure } from "./artifact-labels.store.ts";
import {
  addArtifactLabel,
  artifactLabelsMax,
  removeArtifactLabel,
} from "./artifact-labels.store.ts";

const labels = `${artifactPath}/labels`;

const artifactLabelParams = pathParams({
  ...artifactParams.properties,
  label: { type: "integer" },
});

export const artifactLabelRoutes = [
  route({
    operation: "addLabel",
    method: "POST",
    path: labels,
    access: { project: "artifact-label:create" },
    audit: "artifact",
    schema: { params: artifactParams, body: labelRequestSchema },
    /** Only the id of the label in the body is used, as in Harbor. */
    handle: async (context, request) =>
      change(context, request, { labelId: request.body.id ?? 0, apply: addArtifactLabel }),
  }),
  route({
    operation: "removeLabel",
    method: "DELETE",
    path: `${labels}/:label`,
    access: { project: "artifact-label:delete" },
    audit: "artifact",
    schema: { params: artifactLabelParams },
    handle: async (context, request) =>
      change(context, request, { labelId: request.params.label, apply: removeArtifactLabel }),
  }),
];

async function change(
  context: Context,
  request: ApiRequest<ArtifactParams>,
  { labelId, apply }: { readonly labelId: number; readonly apply: typeof addArtifactLabel },
): Promise<ApiReply> {
  const source = await read(context, (reader) => artifactAt(reader, request));
  if (!source.ok) return source.error;
  const { repository, digest } = source.value;
  const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
  const changed = await apply(context.store, { repository, digest, labelId, ...by });
  return changed.ok ? reply(200, null) : notChanged(changed.error, labelId);
}

function notChanged(failure: ArtifactLabelFailure | CommitFailure, labelId: number): ApiReply {
  switch (failure.code) {
    case "label-unknown":
      return failed("not-found", `label ${labelId} not found`);
    case "manifest-unknown":
      return failed("not-found", "the artifact was deleted");
    case "label-added":
      return failed("conflict", `label ${labelId} is already added to the artifact`);
    case "label-not-added":
      return failed("not-found", `the artifact has no label ${labelId}`);
    case "labels-too-many":
      return failed("bad-request", `an artifact can have at most ${artifactLabelsMax} labels`);
    case "contended":
    case "undetermined":
      return commitFailed(failure);
  }
}
