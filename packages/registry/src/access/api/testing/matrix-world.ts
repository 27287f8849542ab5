// Fixture for the permission matrix: a whole registry on one port, with a private and a public
// project, a user in each role, and robots with arbitrary permissions.

import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import type { ProjectPermission, SystemPermission } from "../../../base/core/permission.ts";
import type { ProjectName } from "../../../base/core/project-name.ts";
import type { RobotGrant, Role } from "../../../base/core/rbac.ts";
import {
  countingStore,
  noCounts,
  type StoreCounts,
} from "../../../base/meta/testing/counting-store.ts";
import { pushImage, repository, testImage, value } from "../../../base/meta/testing/meta-world.ts";
import { findProject, type Project } from "../../../base/settings/projects/projects.store.ts";
import { createLabel } from "../../../content/labels/labels.store.ts";
import { savePolicy } from "../../../delivery/retention/policies.ts";
import type { Infrastructure } from "../../../operation/infrastructure/feature.ts";
import { createRegistry } from "../../../registry.ts";
import { makeRobotSecret } from "../../auth/robots/robot-secrets.ts";
import { type AuthWorld, basic, withAuth } from "../../auth/testing/auth-world.ts";
import { addMember } from "../../members/members.store.ts";
import { createRobot } from "../../robots/robots.store.ts";
import { createRole, updateRole } from "../../roles/role-changes.store.ts";
import { answerFaults } from "./answer-faults.ts";
import { admin } from "./api-world.ts";
import type { Caller } from "./permission-matrix.ts";
import type { SampleRequest, Targets } from "./sample-requests.ts";

export interface MatrixWorld extends AuthWorld {
  readonly team: Project;
  readonly library: Project;
  /**
   * Returns `ok`, `401` or `403`. Any other status or a schema mismatch is a result that no row
   * expects.
   */
  ask(request: SampleRequest, authorization: string | null): Promise<string>;
  send(request: SampleRequest, authorization: string | null): Promise<Answer>;
  /** Returns what the registry asks of the store during `work`. */
  count(work: () => Promise<unknown>): Promise<StoreCounts>;
}

export function withRegistry(
  body: (world: MatrixWorld) => Promise<void>,
  infrastructure?: Infrastructure,
): Promise<void> {
  return withAuth(async (world) => {
    const { env, store } = world;
    let counts = noCounts();
    const counted = countingStore(store, () => counts);
    const registry = createRegistry(
      env,
      { store: counted, blobs: createMemoryBlobs(env), ...(infrastructure && { infrastructure }) },
      {
        version: "1.2.3",
        externalUrl: null,
        auth: "password",
        uploadExpiryMs: 60_000,
        graceMs: 60_000,
        instance: "test",
        hashWorkers: 0,
      },
    );
    await registry.ready();
    const server = createServer((request, response) => registry.handle(request, response));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const agent = new Agent({ keepAlive: true });
    try {
      const [team, library] = await Promise.all([
        readProject(world, "team"),
        readProject(world, "library"),
      ]);
      for (const { name } of [team, library]) {
        await pushImage(store, repository(`${name}/app`), testImage("one"), ["v1"]);
      }
      const ask: MatrixWorld["ask"] = (sample, login) => answerTo({ port, agent }, sample, login);
      await body({
        ...world,
        team,
        library,
        ask,
        send: (sample, login) => send({ port, agent }, sample, login),
        async count(work) {
          counts = noCounts();
          await work();
          return { ...counts };
        },
      });
    } finally {
      registry.endStreams();
      agent.destroy();
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
      await registry.close();
    }
  });
}

async function readProject({ store }: AuthWorld, name: string): Promise<Project> {
  const snapshot = await store.snapshot();
  try {
    const project = await findProject(snapshot, name as ProjectName);
    assert.ok(project !== null);
    return project;
  } finally {
    snapshot.release();
  }
}

async function answerTo(
  server: Reached,
  sample: SampleRequest,
  authorization: string | null,
): Promise<string> {
  const { status, headers, text } = await send(server, sample, authorization);
  const faults = answerFaults({
    method: sample.method,
    url: sample.path,
    status,
    headers,
    text,
  });
  if (faults.length > 0) return faults.join("; ");
  const isOther = [401, 403, 405, 415, 429].includes(status) || status >= 500;
  return isOther ? String(status) : "ok";
}

interface Reached {
  readonly port: number;
  readonly agent: Agent;
}

interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

/** `fetch` costs twice as much, and there are thousands of requests. */
function send(
  { port, agent }: Reached,
  { method, path, body, headers: given }: SampleRequest,
  authorization: string | null,
): Promise<Answer> {
  const headers = {
    ...(authorization === null ? {} : { Authorization: authorization }),
    ...(body === null ? {} : { "Content-Type": "application/json" }),
    ...given,
  };
  return new Promise((resolve, reject) => {
    const going = request({ host: "127.0.0.1", port, agent, method, path, headers });
    going.on("error", reject);
    going.on("response", (response) => {
      const { statusCode: status = 0, headers: got } = response;
      const type = got["content-type"] ?? "";
      const parts: Buffer[] = [];
      const answer = () => {
        const text = Buffer.concat(parts).toString();
        const named = Object.entries(got).map(([name, value]) => [name, String(value)] as const);
        resolve({ status, headers: new Headers(Object.fromEntries(named)), text });
      };
      response.on("data", (part: Buffer) => parts.push(part));
      response.on("end", answer);
      // An event stream never ends.
      if (type !== "text/event-stream") return;
      response.destroy();
      answer();
    });
    going.end(body ?? undefined);
  });
}

const by = { actor: "admin", nowMs: 0 };

export async function makePeople(world: MatrixWorld): Promise<Record<Caller, string | null>> {
  const member = async (role: Role) => {
    const { id: userId, authorization } = await world.addUser(role, role);
    value(await addMember(world.store, { project: world.library.name, userId, role, ...by }));
    return authorization;
  };
  return {
    anonymous: null,
    user: (await world.addUser("user")).authorization,
    limitedGuest: await member("limitedGuest"),
    guest: await member("guest"),
    developer: await member("developer"),
    maintainer: await member("maintainer"),
    projectAdmin: await member("projectAdmin"),
    admin,
  };
}

let made = 0;

/** Creates fresh targets for each row, because a row's request may delete them. */
export async function makeTargets(world: MatrixWorld, { id, name }: Project): Promise<Targets> {
  const { store } = world;
  const retention = (await readProject(world, name)).metadata["retention_id"];
  const policy = { id: null, projectId: id, rules: [], unit: "artifact", cron: "" } as const;
  made += 1;
  const owner = { id, name };
  const label = { name: `label-${made}`, description: "", color: "", ...by };
  const robot = robotNamed(`target-${made}`, []);
  return {
    project: name,
    projectId: id,
    retention: retention ? Number(retention) : value(await savePolicy(store, policy, by)),
    label: value(await createLabel(store, { ...label, project: owner })).id,
    systemLabel: value(await createLabel(store, { ...label, project: null })).id,
    robot: value(await createRobot(store, { ...robot, project: owner })).id,
    systemRobot: value(await createRobot(store, robot)).id,
  };
}

function robotNamed(name: string, grants: readonly RobotGrant[]) {
  return {
    name,
    project: null,
    description: "",
    durationDays: -1,
    disabled: false,
    grants,
    secretHash: "",
    creator: { type: "user", id: 1 },
    ...by,
  } as const;
}

/** Creates a robot and returns its `Authorization` header. */
export async function makeRobot(
  world: MatrixWorld,
  permissions: readonly string[],
  repositories?: readonly string[],
): Promise<string> {
  made += 1;
  const name = `robot-${made}`;
  const ofSystem = permissions.filter((permission) => permission.startsWith("/"));
  const ofProject = permissions.filter((permission) => !permission.startsWith("/"));
  const grants: RobotGrant[] = [
    { kind: "system", permissions: ofSystem.map((word) => word.slice(1) as SystemPermission) },
    {
      kind: "project",
      project: world.team.id,
      permissions: ofProject as ProjectPermission[],
      repositories,
    },
  ];
  const { secret, hash } = makeRobotSecret(world.env);
  const given = grants.filter((grant) => grant.permissions.length > 0);
  value(await createRobot(world.store, { ...robotNamed(name, given), secretHash: hash }));
  return basic(`robot$${name}`, secret);
}

/** Creates a member of the private project. The result sets its role's permissions and returns its login. */
export async function makeCustomMember({ store, addUser, team }: MatrixWorld) {
  const { id: role } = value(
    await createRole(store, { name: "custom", description: "", permissions: [] }, by),
  );
  const { id: userId, authorization } = await addUser("custom");
  value(await addMember(store, { project: team.name, userId, role, ...by }));
  return async (permissions: readonly string[]) => {
    value(await updateRole(store, role, { permissions: permissions as ProjectPermission[] }, by));
    return authorization;
  };
}

/** Creates a user who is a project administrator of both projects, but only for these repositories. */
export async function makeLimitedUser(
  world: MatrixWorld,
  repositories: readonly string[],
): Promise<string> {
  made += 1;
  const { id: userId, authorization } = await world.addUser(`limited-${made}`);
  for (const { name: project } of [world.team, world.library]) {
    value(
      await addMember(world.store, { project, userId, role: "projectAdmin", repositories, ...by }),
    );
  }
  return authorization;
}
