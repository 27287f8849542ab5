// Reports the swarm CA and its rotation to the management API.

import type { KeyStatus } from "@sampan/p2p/identity";
import type { ApiSwarmCa } from "@sampan/registry/schema";

export function formatKeyStatus({
  id,
  createdMs,
  stage,
  oldId,
  waitingFor,
}: KeyStatus): ApiSwarmCa {
  return {
    id,
    stage,
    waiting_for: [...waitingFor],
    ...(createdMs === null ? {} : { creation_time: new Date(createdMs).toISOString() }),
    ...(oldId === null ? {} : { old_id: oldId }),
  };
}
