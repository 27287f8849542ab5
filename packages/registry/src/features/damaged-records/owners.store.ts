// Names the object of a damaged record for the store check, with the request that rewrites it.

import type { Reader } from "@sampan/kv/txn";
import type { KeyReader } from "../../meta/key-segments.ts";
import { featurePrefix, keyPrefixes, readKey } from "../../meta/keys.ts";
import { memberKinds } from "../members/member-keys.store.ts";
import { memberIdOf } from "../members/members.store.ts";
import { systemScope } from "../webhooks/policy.core.ts";
import { findEntry, hasField } from "./salvage.store.ts";

interface RewritableKind {
  readonly prefix: string;
  /** Reads the key after the prefix. */
  owner(key: KeyReader, reader: Reader): Promise<{ name: string; remedy: string }>;
}

function at(name: string, path: string, methods = "PUT or DELETE") {
  return { name, remedy: `as a system administrator, send ${methods} to /api/v2.0/${path}` };
}

async function idOf(reader: Reader, index: string, name: string): Promise<number | string> {
  const entry = await findEntry(reader, index, hasField("name", name));
  return entry === null ? "ID" : readKey(entry.key).u32();
}

function readMemberId(key: KeyReader): number {
  return memberIdOf(key.u8() === memberKinds.user ? { userId: key.u32() } : { groupId: key.u32() });
}

const member = (project: string, id: number) =>
  at(`the member ${id} of project ${project}`, `projects/${project}/members/${id}`);

export const rewritableKinds: readonly RewritableKind[] = [
  {
    prefix: keyPrefixes.project,
    async owner(key) {
      const name = key.text();
      return at(`the project ${name}`, `projects/${name}`);
    },
  },
  {
    prefix: keyPrefixes.quota,
    async owner(key, reader) {
      const name = key.text();
      const id = await idOf(reader, keyPrefixes.projectId, name);
      return at(`the quota of project ${name}`, `quotas/${id}`, "PUT");
    },
  },
  {
    prefix: keyPrefixes.user,
    async owner(key, reader) {
      const name = key.text();
      return at(`the user ${name}`, `users/${await idOf(reader, keyPrefixes.userId, name)}`);
    },
  },
  {
    prefix: keyPrefixes.robot,
    async owner(key) {
      const id = key.u32();
      return at(`the robot ${id}`, `robots/${id}`);
    },
  },
  { prefix: keyPrefixes.member, owner: async (key) => member(key.text(), readMemberId(key)) },
  {
    prefix: keyPrefixes.memberProject,
    async owner(key) {
      const id = readMemberId(key);
      return member(key.text(), id);
    },
  },
  {
    prefix: featurePrefix("webhooks", 1),
    async owner(key) {
      const [projectId, id] = [key.u32(), key.u32()];
      const scope = projectId === systemScope ? "system" : `projects/${projectId}`;
      return at(`the webhook ${id}`, `${scope}/webhook/policies/${id}`);
    },
  },
  {
    prefix: keyPrefixes.immutableTags,
    async owner(key) {
      const name = key.text();
      return at(
        `the immutability rules of project ${name}`,
        `projects/${name}/immutabletagrules`,
        "POST",
      );
    },
  },
  {
    prefix: featurePrefix("retention", 1),
    async owner(key) {
      const id = key.u32();
      return at(`the retention policy ${id}`, `retentions/${id}`);
    },
  },
  {
    prefix: featurePrefix("replication", 1),
    async owner(key) {
      const id = key.u32();
      return at(`the replication policy ${id}`, `replication/policies/${id}`);
    },
  },
  {
    prefix: featurePrefix("preheat", 2),
    async owner(key) {
      const [projectId, id] = [key.u32(), key.u32()];
      return at(`the preheat policy ${id}`, `projects/${projectId}/preheat/policies/damaged-${id}`);
    },
  },
  {
    prefix: featurePrefix("workloadIdentity", 1),
    async owner(key) {
      const id = key.u32();
      return at(
        `the workload identity rules of robot ${id}`,
        `robots/${id}/workload-identities/NAME`,
        "PUT",
      );
    },
  },
];
