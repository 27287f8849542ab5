// The operations of Harbor's management API that the replication checks and the benchmark use.

import { waitFor } from "../../harness/wait.ts";
import { expectOk, type Login, type RegistryClient } from "./registry-client.ts";

export interface ManagementClient {
  /** `path` is relative to `/api/v2.0`. Throws unless the status is 2xx. */
  send(method: string, path: string, body?: unknown): Promise<Response>;
  read<T>(path: string): Promise<T>;
  /** Posts the body, and returns the ID in the `Location` header. */
  create(path: string, body: unknown): Promise<number>;
  /** Returns the ID of the new registry endpoint. */
  addEndpoint(endpoint: EndpointOptions): Promise<number>;
  /** Returns the ID of the new policy. */
  addPolicy(policy: PolicyOptions): Promise<number>;
  /** Starts a manual execution and returns its ID. */
  start(policy: number): Promise<number>;
  waitForEnd(execution: number): Promise<Execution>;
  /** Runs the policy, and throws with the logs of the failed tasks unless it succeeds. */
  replicate(policy: number): Promise<Execution>;
  failureLogs(execution: number): Promise<string>;
}

export interface EndpointOptions {
  readonly name: string;
  readonly type: "harbor" | "docker-registry";
  readonly host: string;
  readonly login: Login | null;
}

export interface PolicyOptions {
  readonly name: string;
  readonly direction: "push" | "pull";
  readonly endpoint: number;
  /** A pattern for the names of the source's repositories. */
  readonly repositories: string;
  readonly tags?: string;
  /** An event-based policy also replicates deletions. */
  readonly trigger: "manual" | "event_based";
  /** Replaces the first component of each repository name. */
  readonly namespace?: string;
}

export interface Execution {
  readonly id: number;
  readonly status: string;
  readonly status_text?: string;
  readonly total: number;
  readonly succeed: number;
  readonly failed: number;
}

/** Only ends a wait for an execution that hangs. */
const executionTimeoutMs = 300_000;

export function createManagementClient(registry: RegistryClient): ManagementClient {
  const send: ManagementClient["send"] = (method, path, body) => {
    const parts =
      body === undefined ? {} : { contentType: "application/json", body: JSON.stringify(body) };
    return expectOk(registry.request(method, `/api/v2.0${path}`, parts));
  };
  const read = async <T>(path: string) => (await (await send("GET", path)).json()) as T;
  const create = async (path: string, body: unknown) => {
    const response = await send("POST", path, body);
    return Number(response.headers.get("location")?.split("/").at(-1));
  };
  const start = (policy: number) => create("/replication/executions", { policy_id: policy });

  const waitForEnd = (id: number) =>
    waitFor("the execution to end", () => read<Execution>(`/replication/executions/${id}`), {
      until: ({ status }) => status !== "InProgress",
      timeoutMs: executionTimeoutMs,
    });

  const failureLogs = async (id: number) => {
    const path = `/replication/executions/${id}`;
    const logs = [(await read<Execution>(path)).status_text ?? ""];
    for (const task of await read<{ id: number }[]>(`${path}/tasks?status=Failed`)) {
      logs.push(await (await send("GET", `${path}/tasks/${task.id}/log`)).text());
    }
    return logs.join("\n");
  };

  return {
    send,
    read,
    create,
    start,
    waitForEnd,
    failureLogs,
    addEndpoint: ({ name, type, host, login }) =>
      create("/registries", {
        name,
        type,
        url: `http://${host}`,
        credential: login === null ? undefined : { type: "basic", ...credentialOf(login) },
      }),
    addPolicy: (policy) => create("/replication/policies", policyBody(policy)),
    async replicate(policy) {
      const execution = await waitForEnd(await start(policy));
      if (execution.status === "Succeed") return execution;
      const logs = await failureLogs(execution.id);
      throw new Error(`the execution ended as ${JSON.stringify(execution)}\n${logs}`);
    },
  };
}

export function credentialOf(login: Login): { access_key: string; access_secret: string } {
  return { access_key: login.username, access_secret: login.password };
}

function policyBody(policy: PolicyOptions): unknown {
  const filters = [{ type: "name", value: policy.repositories }];
  if (policy.tags !== undefined) filters.push({ type: "tag", value: policy.tags });
  return {
    name: policy.name,
    [policy.direction === "push" ? "dest_registry" : "src_registry"]: { id: policy.endpoint },
    dest_namespace: policy.namespace,
    dest_namespace_replace_count: policy.namespace === undefined ? undefined : 1,
    filters,
    trigger: { type: policy.trigger },
    replicate_deletion: policy.trigger === "event_based",
    // Harbor reads only this older name.
    deletion: policy.trigger === "event_based",
    override: true,
    enabled: true,
  };
}
