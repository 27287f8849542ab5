// Replaces the damaged records of users, robots and members with ones that give no access.

import type { ProjectName } from "../../core/project-name.ts";
import { featurePrefix, keyPrefixes, readKey } from "../../meta/keys.ts";
import { encodeJson } from "../../meta/record-bytes.ts";
import { scanPages } from "../../meta/scan-pages.ts";
import { oneSnapshot } from "../../meta/snapshot.ts";
import { memberProjectsRange, membersOfKindRange } from "../members/member-keys.store.ts";
import { idIn, keysOf, memberIdOf, membersMax, putMember } from "../members/members.store.ts";
import { findProjectNames } from "../projects/projects.store.ts";
import { robotKey, workloadRulesKey } from "../robots/robot-keys.store.ts";
import type { Robot } from "../robots/robots.store.ts";
import { userKey } from "../users/user-keys.store.ts";
import { firstAdminId, putUser } from "../users/users.store.ts";
import {
  findEntry,
  hasField,
  isDamaged,
  isDamagedAt,
  type Salvage,
  stampsOf,
} from "./salvage.store.ts";

/** The account becomes local, disabled and without a password. */
export async function salvageUser(salvage: Salvage, name: string): Promise<boolean> {
  const { transaction } = salvage;
  if (!(await isDamagedAt(transaction, userKey(name)))) return false;
  const indexes = [keyPrefixes.userId, keyPrefixes.userEmail, featurePrefix("externalUsers", 1)];
  const [byId, byEmail, bySubject] = await Promise.all(
    indexes.map((prefix) => findEntry(transaction, prefix, hasField("name", name))),
  );
  if (!byId) return false;
  // The subject would otherwise log in as the next external user with this name.
  if (bySubject) transaction.delete(bySubject.key);
  const id = readKey(byId.key).u32();
  const profile = {
    id,
    name,
    email: byEmail ? readKey(byEmail.key).text() : "",
    realName: "",
    comment: "",
  };
  const access = {
    admin: id === firstAdminId,
    disabled: true,
    passwordHash: salvage.unusableHash(),
  };
  putUser(transaction, { ...profile, ...access, ...stampsOf(salvage) });
  return true;
}

export async function salvageRobot(salvage: Salvage, id: number): Promise<boolean> {
  const { transaction } = salvage;
  if (!(await isDamagedAt(transaction, robotKey(id)))) return false;
  const named = await findEntry(transaction, keyPrefixes.robotName, hasField("id", id));
  if (named === null) return false;
  const segments = readKey(named.key);
  const projectId = segments.u32();
  const project = (await findProjectNames(transaction, [projectId])).get(projectId);
  const robot: Robot = {
    id,
    name: segments.text(),
    project: project === undefined ? null : { id: projectId, name: project },
    description: "",
    durationDays: -1,
    disabled: true,
    grants: [],
    secretHash: salvage.unusableHash(),
    creator: { type: "user", id: firstAdminId },
    ...stampsOf(salvage),
  };
  transaction.put(robotKey(id), encodeJson(1, robot));
  return true;
}

export async function salvageWorkloadRules(
  { transaction }: Salvage,
  robotId: number,
): Promise<boolean> {
  if (!(await isDamagedAt(transaction, workloadRulesKey(robotId)))) return false;
  transaction.delete(workloadRulesKey(robotId));
  return true;
}

/**
 * A membership has two equal records, so one restores the other. If both are damaged it is deleted,
 * unless the request needs it under `memberId`.
 */
export async function salvageMembers(
  salvage: Salvage,
  project: ProjectName,
  memberId: number,
): Promise<boolean> {
  const { transaction, actor, nowMs } = salvage;
  let hasChanged = false;
  for (const kind of ["user", "group"] as const) {
    const rows = await transaction.scan(membersOfKindRange(project, kind), { limit: membersMax });
    const members = rows.map(({ key }) =>
      kind === "user" ? { project, userId: idIn(key) } : { project, groupId: idIn(key) },
    );
    const twins = await transaction.getMany(members.map((member) => keysOf(member)[1]));
    for (const [index, member] of members.entries()) {
      const values = [rows[index]?.value ?? null, twins[index] ?? null];
      if (!values.some(isDamaged)) continue;
      hasChanged = true;
      const sound = values.find((value) => !isDamaged(value));
      if (sound) for (const key of keysOf(member)) transaction.put(key, sound);
      else if (memberIdOf(member) === memberId) {
        const least = { role: "limitedGuest", repositories: ["damaged-record"] } as const;
        putMember(transaction, { ...member, ...least, actor, nowMs }, nowMs);
      } else for (const key of keysOf(member)) transaction.delete(key);
    }
  }
  return hasChanged;
}

/** Makes the memberships of a user readable, as its deletion requires. */
export async function salvageMemberships(salvage: Salvage, userId: number): Promise<boolean> {
  let hasChanged = false;
  for await (const page of scanPages(
    oneSnapshot(salvage.transaction),
    memberProjectsRange(userId),
    { limit: membersMax },
  )) {
    for (const { key } of page.filter(({ value }) => isDamaged(value))) {
      const segments = readKey(key);
      segments.u8();
      segments.u32();
      if (await salvageMembers(salvage, segments.text() as ProjectName, 0)) hasChanged = true;
    }
  }
  return hasChanged;
}
