// GET /v2/: the API version check, which clients also use to test credentials (OCI
// distribution-spec, end-1).

import { jsonReply, type Reply } from "../reply.ts";

const body = "{}";

export function getVersion(): Reply {
  return jsonReply(200, body);
}
