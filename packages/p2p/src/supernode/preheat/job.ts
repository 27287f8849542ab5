// One preheat job: it sends a task to each node in its scope and collects their reports.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically, unlessAborted } from "@sampan/env/async";
import { Waiter } from "../../files/waits.ts";
import { runTask, type Task } from "../../preheat/run-task.ts";
import { createWideController, type Loader, type TaskMessage } from "../../preheat/task.ts";
import type { Source } from "../../source/source.ts";
import { dialInTime } from "../../wire/dial-in-time.ts";
import type { Dialer, Link } from "../../wire/link.ts";
import type { Message, NodeId } from "../../wire/messages.ts";
import type { ImageName } from "../../wire/roll-out-messages.ts";
import type { PreheatNodeStatus, PreheatRequest, PreheatStatus } from "./preheat.ts";
import { prepareTask } from "./request.ts";

export interface PreheatJobDeps {
  /** This node's ID and name. */
  readonly node: NodeId;
  readonly name: string;
  readonly source: Source;
  readonly loader: Loader;
  readonly dialer: Dialer;
  readonly agents: () => Iterable<Link>;
  /** Lets an agent report the preheat as a pull of the tag. */
  readonly sendTag: (link: Link, name: ImageName) => void;
  /** Returns the addresses of the other supernodes. */
  readonly supernodes: () => readonly string[];
}

type NodeStatus = { -readonly [Name in keyof PreheatNodeStatus]: PreheatNodeStatus[Name] };

const checkMs = 250;
/** Nodes report every second. */
const silentMs = 60_000;
/** Tokens last a minute or more and are renewed in the last fifth of their life. */
const credentialCheckMs = 5_000;
const dialMs = 5_000;

export class PreheatJob {
  readonly #env: Env;
  readonly #deps: PreheatJobDeps;
  readonly #ended = createWideController();
  readonly #nodes: NodeStatus[] = [];
  /** The other nodes that are still running, with the monotonic time of their last report. */
  readonly #running = new Map<Link, { readonly status: NodeStatus; seenAt: number }>();
  #local: Task | null = null;
  #status: Omit<PreheatStatus, "nodes">;
  /** Null once the job has started or ended, so that the history holds no credentials. */
  #content: PreheatRequest["content"] | null;

  constructor(
    env: Env,
    deps: PreheatJobDeps,
    { content, id, scope, subject }: PreheatRequest & Pick<PreheatStatus, "id" | "subject">,
  ) {
    this.#env = env;
    this.#deps = deps;
    this.#content = content;
    const times = { createdMs: env.clock.now(), finishedMs: null };
    const pull = content.type === "image" && content.pull ? { pull: content.pull } : {};
    const startup = content.type === "image" && content.startup ? { startup: content.startup } : {};
    const kind = { ...pull, ...startup };
    this.#status = { id, subject, scope, ...kind, state: "pending", error: null, ...times };
  }

  /** Aborts when the job ends. */
  get ended(): AbortSignal {
    return this.#ended.signal;
  }

  get nodeCount(): number {
    return this.#nodes.length;
  }

  status(): PreheatStatus {
    return { ...this.#status, nodes: this.#nodes.map((node) => ({ ...node })) };
  }

  /** Runs the job, unless it has already started or ended. Never rejects. */
  async run(): Promise<void> {
    const content = this.#content;
    if (content === null) return;
    this.#content = null;
    this.#status = { ...this.#status, state: "running" };
    try {
      await unlessAborted(this.#distribute(content), this.ended);
    } catch (error) {
      this.end("failed", errorMessage(error));
    }
  }

  /** Handles a node's report about this job. */
  take(link: Link, message: Message): void {
    const node = this.#running.get(link);
    if (node === undefined) return;
    node.seenAt = this.#env.clock.monotonic();
    if (message.type === "preheat-progress") {
      node.status.bytesDone = message.bytesDone;
      node.status.bytesTotal = message.bytesTotal;
    } else if (message.type === "preheat-done") {
      const { error, skipped } = message;
      node.status.state = skipped ? "skipped" : error === "" ? "succeeded" : "failed";
      node.status.error = error === "" ? null : error;
      this.#running.delete(link);
    }
  }

  /** Fails a node's task because its link has closed or it is silent. */
  lose(link: Link, error: string): void {
    const job = this.#status.id;
    if (this.#running.has(link)) link.send({ type: "preheat-cancel", job });
    this.take(link, { type: "preheat-done", job, skipped: false, error });
  }

  /** Ends the job and stops its tasks. Returns false if it has already ended. */
  end(state: "succeeded" | "failed" | "cancelled", error: string | null): boolean {
    if (this.ended.aborted) return false;
    this.#status = { ...this.#status, state, error, finishedMs: this.#env.clock.now() };
    const { id, subject } = this.#status;
    for (const link of this.#running.keys()) link.send({ type: "preheat-cancel", job: id });
    for (const node of this.#nodes) {
      if (node.state === "running") Object.assign(node, { state, error });
    }
    this.#running.clear();
    this.#content = null;
    this.#local = null;
    this.#ended.abort(new IoError("gone", "the preheat job has ended"));
    this.#env.log.info("preheat job ended", { job: id, subject, state, error: error ?? "" });
    return true;
  }

  async #distribute(content: PreheatRequest["content"]): Promise<void> {
    const { clock } = this.#env;
    const { id, scope } = this.#status;
    const origin = { source: this.#deps.source, waiter: new Waiter(this.#env.clock) };
    const currentTask = await prepareTask(origin, { job: id, content }, this.ended);
    let task = await currentTask();
    this.ended.throwIfAborted();
    if (scope.type === "supernode") {
      void this.#runHere(task);
      for (const address of this.#deps.supernodes()) void this.#dial(address, () => task);
    }
    if (scope.type !== "supernode") {
      const tagged = taggedImage(content, task);
      for (const link of this.#deps.agents()) {
        const { name, zone } = link.hello;
        if (scope.type === "zone" && !`${zone}/`.startsWith(`${scope.zone}/`)) continue;
        if (tagged !== null) this.#deps.sendTag(link, tagged);
        this.#send(link, this.#add({ node: link.node, name, zone }), task);
      }
    }
    const renew = async (): Promise<void> => {
      // After a failure, the old credential stays in use until the next check.
      const next = await currentTask().catch(() => task);
      if (JSON.stringify(next) === JSON.stringify(task)) return;
      task = next;
      if (this.#local !== null) this.#local.message = task;
      for (const link of this.#running.keys()) link.send(task);
    };
    void runPeriodically(clock, { intervalMs: credentialCheckMs, run: renew }, this.ended);
    while (this.#nodes.some(({ state }) => state === "running")) {
      await clock.sleep(checkMs, this.ended);
      for (const [link, { seenAt }] of this.#running) {
        if (clock.monotonic() - seenAt < silentMs) continue;
        this.lose(link, `the node has not responded for ${silentMs / 1000} s`);
      }
    }
    const error = this.#failure();
    this.end(error === null ? "succeeded" : "failed", error);
  }

  #failure(): string | null {
    const [first] = this.#nodes;
    const { scope } = this.#status;
    if (first === undefined) {
      const where = scope.type === "zone" ? ` in zone ${JSON.stringify(scope.zone)}` : "";
      return `no agent is connected${where}; see \`sampan swarm nodes\``;
    }
    const failed = this.#nodes.filter(({ state }) => state === "failed");
    if (failed[0] !== undefined) {
      const { error, name } = failed[0];
      return `${failed.length} of ${this.#nodes.length} nodes failed; ${name}: ${error}`;
    }
    if (this.#nodes.some(({ state }) => state === "succeeded")) return null;
    return `every node was skipped; ${first.name}: ${first.error}`;
  }

  #add(node: Pick<NodeStatus, "node" | "name" | "zone">): NodeStatus {
    const status: NodeStatus = {
      ...node,
      state: "running",
      bytesDone: 0,
      bytesTotal: 0,
      error: null,
    };
    this.#nodes.push(status);
    return status;
  }

  #send(link: Link, status: NodeStatus, task: TaskMessage): void {
    if (link.isTemporary) {
      status.state = "skipped";
      status.error = "it is a temporary peer of dfget";
      return;
    }
    this.#running.set(link, { status, seenAt: this.#env.clock.monotonic() });
    link.send(task);
  }

  async #runHere(message: TaskMessage): Promise<void> {
    const { loader, name, node } = this.#deps;
    const status = this.#add({ node, name, zone: "" });
    this.#local = { message, progress: status };
    const outcome = await runTask(loader, this.#local, this.ended);
    if (!this.ended.aborted) Object.assign(status, outcome);
  }

  /** Supernodes have no lasting links between them, so the job opens its own. */
  async #dial(address: string, task: () => TaskMessage): Promise<void> {
    const status = this.#add({ node: "", name: address, zone: "" });
    try {
      const dial = { address, expected: { role: "supernode" }, ms: dialMs } as const;
      const link = await dialInTime(this.#env, this.#deps.dialer, dial, this.ended);
      const close = (): void => link.close("the preheat job has ended");
      if (this.ended.aborted) return close();
      this.ended.addEventListener("abort", close, { once: true });
      status.node = link.node;
      link.receive((message) => this.take(link, message));
      void link.closed.then((reason) => this.lose(link, `the node disconnected: ${reason}`));
      this.#send(link, status, task());
    } catch (error) {
      if (this.ended.aborted) return;
      // Agents do not use a supernode that is down, and it stays listed for an hour.
      status.state = "skipped";
      status.error = errorMessage(error);
    }
  }
}

/** Returns null unless the job loads an image by its tag. */
function taggedImage(content: PreheatRequest["content"], task: TaskMessage): ImageName | null {
  if (content.type !== "image" || !("digest" in task) || content.reference === task.digest)
    return null;
  const { reference: tag, registry, repository } = content;
  return { registry, repository, tag, digest: task.digest };
}
