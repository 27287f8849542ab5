// Starts the application of a site (site-client.ts) in its namespace, and calls its methods.

import { fileURLToPath } from "node:url";
import { type Child, launch } from "../../../harness/command.ts";
import type { Host } from "../cluster.ts";
import type { Call, Reply, SiteClient, SiteOptions } from "./site-client.ts";

export class Site {
  readonly name: string;
  readonly host: Host;
  readonly #child: Child["process"];
  readonly #open = new Map<number, (reply: Reply) => void>();
  #calls = 0;

  /** The application runs until this process exits. */
  constructor(host: Host, endpoints: readonly string[]) {
    this.name = host.zone ?? "";
    this.host = host;
    const options: SiteOptions = { site: this.name, address: host.address, endpoints };
    const program = fileURLToPath(new URL("site-client.js", import.meta.url));
    const [file = "", ...args] = [...host.through, process.execPath, program];
    this.#child = launch(file, [...args, JSON.stringify(options)], {
      ipc: true,
      stdout: "inherit",
      stderr: "inherit",
    }).process;
    this.#child.on("message", (reply: Reply) => this.#open.get(reply.id)?.(reply));
    this.#child.on("exit", (code) => {
      for (const [id, end] of this.#open) end({ id, value: null, error: `exit code ${code}` });
    });
  }

  async call<Method extends keyof SiteClient>(
    method: Method,
    ...args: Parameters<SiteClient[Method]>
  ): Promise<Awaited<ReturnType<SiteClient[Method]>>> {
    this.#calls += 1;
    const id = this.#calls;
    const { error, value } = await new Promise<Reply>((resolve, reject) => {
      this.#open.set(id, resolve);
      this.#child.send(
        { id, method, args } satisfies Call,
        (failure) => failure && reject(failure),
      );
    }).finally(() => this.#open.delete(id));
    if (error !== null) throw new Error(`${method} at site ${this.name} failed: ${error}`);
    return value as Awaited<ReturnType<SiteClient[Method]>>;
  }
}
