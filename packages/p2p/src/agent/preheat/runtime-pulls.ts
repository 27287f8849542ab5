// Makes the node's container runtime pull a preheated image, which it does through the mirror.
//
// A node gets only a pull token for a private image, and containerd accepts only passwords. The
// runtime therefore gets a random password, which the mirror exchanges for the token. The password
// is valid for one repository, until the pull ends.

import type { IncomingMessage } from "node:http";
import { type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import type { MessageOf } from "../../wire/messages.ts";
import type { Upstream } from "../mirror/target.ts";

export interface RuntimeLogin {
  readonly username: string;
  readonly password: string;
}

/** The image store of a container runtime. Methods throw an IoError. */
export interface ContainerRuntime {
  pull(image: string, login: RuntimeLogin | null, signal: AbortSignal): Promise<void>;
  has(image: string, signal: AbortSignal): Promise<boolean>;
}

type Image = Pick<MessageOf<"preheat-pull">, "registry" | "repository" | "tag" | "digest">;

interface PrivatePull extends Image {
  readonly credential: () => string;
  reachedMirror: boolean;
}

const username = "sampan-preheat";

export class RuntimePulls {
  readonly #env: Env;
  readonly #runtime: ContainerRuntime | null;
  /** By the Authorization header that the runtime sends. */
  readonly #private = new Map<string, PrivatePull>();

  constructor(env: Env, runtime: ContainerRuntime | null) {
    this.#env = env;
    this.#runtime = runtime;
  }

  async pull(image: Image, credential: () => string, signal: AbortSignal): Promise<void> {
    if (this.#runtime === null) {
      throw notPulled("the agent has no container runtime; start it with --runtime-socket");
    }
    const name = `${image.registry}/${image.repository}`;
    const pinned = `${name}@${image.digest}`;
    const password = Buffer.from(this.#env.random.bytes(24)).toString("hex");
    const header = `Basic ${btoa(`${username}:${password}`)}`;
    const login = credential() === "" ? null : { username, password };
    const pull = { ...image, credential, reachedMirror: false };
    if (login !== null) this.#private.set(header, pull);
    try {
      await this.#runtime.pull(image.tag === "" ? pinned : `${name}:${image.tag}`, login, signal);
    } catch (error) {
      if (errorCode(error) === "unreachable") {
        throw notPulled(`cannot reach the container runtime: ${errorMessage(error)}`);
      }
      const isBypassed = login !== null && !pull.reachedMirror;
      const remedy = "a private image needs containerd with this agent as its mirror; ";
      throw notPulled(`${isBypassed ? remedy : ""}${errorMessage(error)}`);
    } finally {
      this.#private.delete(header);
    }
    if (await this.#runtime.has(pinned, signal)) return;
    throw notPulled("the tag has moved, and the runtime pulled its new image; preheat it again");
  }

  /**
   * Replaces a pull's password in the request with the job's credential. Returns false if the
   * mirror must first ask the client for a password.
   */
  authorize({ headers }: IncomingMessage, { registry, repository }: Upstream): boolean {
    const matches = (pull: Image): boolean =>
      pull.registry.toLowerCase() === registry.toLowerCase() && pull.repository === repository;
    if (headers.authorization === undefined) return ![...this.#private.values()].some(matches);
    const pull = this.#private.get(headers.authorization);
    if (pull !== undefined && matches(pull)) {
      pull.reachedMirror = true;
      headers.authorization = pull.credential();
    }
    return true;
  }
}

function notPulled(cause: string): IoError {
  return new IoError("refused", `cached, but not pulled: ${cause}`);
}
