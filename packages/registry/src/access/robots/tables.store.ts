// The records of robot accounts, and the index of their names.

import {
  fields,
  findRow,
  json,
  type ProjectName,
  projectIds,
  type Repair,
  type RobotGrant,
  type Table,
  table,
  text,
  u32,
} from "../../base/index.ts";
import { firstAdminId } from "../users/tables.store.ts";

export interface Robot {
  readonly id: number;
  /** The name without the robot prefix and the project. */
  readonly name: string;
  /** Null for a system robot. */
  readonly project: RobotProject | null;
  readonly description: string;
  /** Days from creation to expiry, or -1 to never expire. */
  readonly durationDays: number;
  readonly disabled: boolean;
  readonly grants: readonly RobotGrant[];
  /** In the format of access/auth/robots/robot-secrets.ts. Never logged. */
  readonly secretHash: string;
  readonly creator: { readonly type: "user" | "robot"; readonly id: number };
  /** The creator's name at the time. Records of 0.4.0 lack this field and the next. */
  readonly creatorName?: string;
  /** If a robot created it, the user who created the first robot of that chain. */
  readonly originUserId?: number;
  /** Wall clock, milliseconds since the epoch. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /** A time on the day of its last recorded use. */
  readonly usedMs?: number;
  /** The expiry that was last announced. */
  readonly announcedExpiryS?: number;
  /** The fingerprints of the secret before the first import, and of the last imported one. */
  readonly imported?: { readonly placeholder: string; readonly base: { readonly secret: string } };
}

export interface RobotProject {
  readonly id: number;
  readonly name: ProjectName;
}

/** `birthTs` identifies the creating transaction, so that a retry recognizes its own robot. */
export type RobotRecord = Robot & { readonly birthTs: string };

export const robotRecords: Table<number, RobotRecord> = table({
  prefix: "Sk",
  key: u32,
  value: json<RobotRecord>(2),
  name: "the robot",
  repair: repairRobot,
});

/** The robot is disabled, and has no permission and no secret. */
async function repairRobot(
  { transaction, nowMs, unusableHash }: Repair,
  id: number,
): Promise<RobotRecord | null> {
  const row = await findRow(transaction, robotNames, ({ value }) => value.id === id);
  if (row === null) return null;
  const { projectId, name } = row.id;
  const project = await projectIds.get(transaction, projectId);
  return {
    id,
    name,
    project: project && { id: projectId, name: project.name },
    description: "",
    durationDays: -1,
    disabled: true,
    grants: [],
    secretHash: unusableHash(),
    creator: { type: "user", id: firstAdminId },
    createdMs: nowMs,
    updatedMs: nowMs,
    birthTs: String(transaction.startTs),
  };
}

/** `projectId` is 0 for a system robot. */
export const robotNames = table({
  prefix: "SK",
  key: fields({ projectId: u32, name: text }),
  value: json<{ readonly id: number }>(),
  name: "the ID of the robot",
  async repair({ transaction }, { projectId, name }) {
    const row = await findRow(
      transaction,
      robotRecords,
      ({ value }) => value.name === name && (value.project?.id ?? 0) === projectId,
    );
    return row && { id: row.id };
  },
});
