// The route table of /v2/: method, path, required permission and handler. The matcher, the metrics
// and the tests all use it.

import type { Identity } from "../../access/index.ts";
import type { DistributionContext, RepositoryRoute, RouteBase } from "./context.ts";
import { deleteBlob, getBlob } from "./endpoints/blobs.ts";
import { getCatalog } from "./endpoints/catalog.ts";
import { postConversion } from "./endpoints/conversion.ts";
import { postLinkProbe, putDelta } from "./endpoints/delta-uploads.ts";
import { getDelta, getDeltaBases } from "./endpoints/deltas.ts";
import { putManifest } from "./endpoints/manifest-push.ts";
import { deleteManifest, getManifest, headManifest } from "./endpoints/manifests.ts";
import { getPieceHashes } from "./endpoints/piece-hashes.ts";
import { getReferrers } from "./endpoints/referrers.ts";
import { getTags } from "./endpoints/tags.ts";
import {
  deleteUpload,
  getUpload,
  patchUpload,
  postUpload,
  putUpload,
} from "./endpoints/uploads.ts";
import { getVersion } from "./endpoints/version.ts";
import type { Reply } from "./reply.ts";
import type { DistributionRequest } from "./request.ts";

export interface RegistryRoute extends RouteBase {
  readonly needs: "version" | "catalog";
  readonly handle: (
    context: DistributionContext,
    request: DistributionRequest,
    identity: Identity,
  ) => Reply | Promise<Reply>;
}

export type Route = RepositoryRoute | RegistryRoute;

const blob = "/v2/{name}/blobs/{digest}";
const manifest = "/v2/{name}/manifests/{reference}";
const uploads = "/v2/{name}/blobs/uploads/";
const upload = "/v2/{name}/blobs/uploads/{id}";
const pieceHashes = "/v2/{name}/_sampan/pieces/{digest}";
const delta = "/v2/{name}/_sampan/deltas/{digest}";

export const routes: readonly Route[] = [
  { method: "GET", path: "/v2/", needs: "version", handle: getVersion },
  { method: "HEAD", path: "/v2/", needs: "version", handle: getVersion },
  { method: "GET", path: "/v2/_catalog", needs: "catalog", handle: getCatalog },
  { method: "GET", path: manifest, needs: "pull", handle: getManifest },
  { method: "HEAD", path: manifest, needs: "pull", handle: headManifest },
  { method: "PUT", path: manifest, needs: "push", handle: putManifest },
  { method: "DELETE", path: manifest, needs: "delete", handle: deleteManifest },
  { method: "GET", path: blob, needs: "pull", handle: getBlob },
  { method: "HEAD", path: blob, needs: "pull", handle: getBlob },
  { method: "DELETE", path: blob, needs: "delete", handle: deleteBlob },
  { method: "POST", path: uploads, needs: "push", handle: postUpload },
  { method: "GET", path: upload, needs: "push", handle: getUpload },
  { method: "PATCH", path: upload, needs: "push", handle: patchUpload },
  { method: "PUT", path: upload, needs: "push", handle: putUpload },
  { method: "DELETE", path: upload, needs: "push", handle: deleteUpload },
  { method: "GET", path: "/v2/{name}/tags/list", needs: "pull", handle: getTags },
  { method: "GET", path: "/v2/{name}/referrers/{digest}", needs: "pull", handle: getReferrers },
  { method: "GET", path: pieceHashes, needs: "pull", handle: getPieceHashes },
  {
    method: "GET",
    path: "/v2/{name}/_sampan/bases/{digest}",
    needs: "pull",
    handle: getDeltaBases,
  },
  { method: "GET", path: delta, needs: "pull", handle: getDelta },
  { method: "PUT", path: delta, needs: "push", handle: putDelta },
  {
    method: "POST",
    path: "/v2/{name}/_sampan/probe/{digest}",
    needs: "push",
    handle: postLinkProbe,
  },
  {
    method: "POST",
    path: "/v2/{name}/_sampan/estargz/{digest}",
    needs: "push",
    handle: postConversion,
  },
];
