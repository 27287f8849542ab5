// The processes of PD's members.

import { type Addresses, commandsOf } from "../../contenders/sampan-kv-cluster.ts";
import { type Command, type Running, startServer } from "../../harness/process.ts";
import { startGroup } from "../../harness/process-group.ts";

export const memberCount = 3;
const readyMsMax = 300_000;
const shownLinesMax = 30;

export class Members {
  readonly endpoints: readonly string[];
  /** The status port of the first member. */
  readonly statusUrl: string;
  readonly #commands: readonly Command[];
  readonly #spareStatus: string;
  #running: Running[] = [];

  /** The addresses are those of the first members, and of one that joins later. */
  constructor({ members }: Addresses, directory: string) {
    const first = members.slice(0, memberCount);
    this.endpoints = first.map(({ clients }) => clients);
    this.statusUrl = `http://${first[0]?.status}`;
    const spare = commandsOf(
      { members: members.slice(memberCount), stores: [] },
      directory,
      {},
    ).map((command) => {
      const { SAMPAN_INITIAL_CLUSTER: _, ...env } = command.env ?? {};
      return { ...command, env: { ...env, SAMPAN_JOIN: this.endpoints.join(",") } };
    });
    this.#commands = [...commandsOf({ members: first, stores: [] }, directory, {}), ...spare];
    this.#spareStatus = `http://${members[memberCount]?.status}`;
  }

  get peakMegabytes(): number {
    return Math.max(...this.#running.map((member) => member.memory().peak));
  }

  /** The last warnings and errors of each member that has not been killed. */
  get logs(): string {
    return this.#running
      .map(({ log, name }) => {
        const lines = (log?.().trim() || "(empty)").split("\n").slice(-shownLinesMax);
        return [`The log of ${name}:`, ...lines].join("\n  ");
      })
      .join("\n");
  }

  async start(): Promise<void> {
    this.#running = [...(await startGroup("pd", this.#commands.slice(0, memberCount))).members];
  }

  /** Resolves when the new member has caught up and votes. */
  async join(): Promise<void> {
    for (const command of this.#commands.slice(memberCount)) {
      const started = await startServer({
        ...command,
        url: this.#spareStatus,
        readyPath: "/readyz",
        readyMsMax,
      });
      this.#running.push({ ...started, url: command.url });
    }
  }

  async leader(): Promise<Running> {
    const { name } = await this.read<{ name: string }>("leader");
    const leader = this.#running.find((member) => member.name === name);
    if (leader === undefined) throw new Error(`the leader ${name} is not running`);
    return leader;
  }

  kill(member: Running): void {
    process.kill(member.pid, "SIGKILL");
    this.#running = this.#running.filter((each) => each !== member);
    void member.stop();
  }

  async fetch(path: string, request: RequestInit = {}): Promise<Response> {
    const response = await fetch(`${this.#running[0]?.url}/pd/api/v1/${path}`, request);
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response;
  }

  async read<Page>(path: string): Promise<Page> {
    return (await (await this.fetch(path)).json()) as Page;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#running.splice(0).map((member) => member.stop()));
  }
}
