// A worker thread: dials data links, and decrypts, hashes and writes the pieces that arrive on them.
// It decides nothing. The main thread names each piece to expect, and each one to write.

import { writeSync } from "node:fs";
import { parentPort, receiveMessageOnPort } from "node:worker_threads";
import { assert, errorCode, errorMessage, IoError } from "@sampan/env";
import { createNodeClock } from "@sampan/env/clock";
import { explained } from "../pieces/file-space.ts";
import { checksumMark } from "../pieces/piece-mark.ts";
import type { Link } from "../wire/link.ts";
import { createDialer } from "../wire/tls-link.ts";
import { BufferPool } from "./buffer-pool.ts";
import { type BufferedPiece, LinkReceiver, type PieceRequest } from "./receiver.ts";
import type { ThreadCommand, ThreadEvent } from "./thread-messages.ts";

type CommandOf<Type> = Extract<ThreadCommand, { type: Type }>;

assert(parentPort !== null, "the transfer worker must run in a thread");
const port = parentPort;
const env = { clock: createNodeClock(), log: { mark: () => undefined } };
const buffers = new BufferPool();
const links = new Map<number, { readonly link: Link; readonly receiver: LinkReceiver }>();
/** A piece has no content until all of it has arrived. */
const pieces = new Map<number, { readonly content?: Uint8Array; release(): void }>();

port.on("message", perform);

function perform(command: ThreadCommand): void {
  switch (command.type) {
    case "dial":
      void runLink(command)
        .catch(errorMessage)
        .then((reason) => post({ type: "closed", link: command.link, reason }));
      break;
    case "close":
      links.get(command.link)?.link.close(command.reason);
      break;
    case "expect":
      expect(command);
      break;
    case "write":
      void write(command);
      break;
    case "release":
      pieces.get(command.id)?.release();
      pieces.delete(command.id);
      break;
  }
}

/** Resolves with the reason for which the link closed. */
async function runLink({ link: number, target }: CommandOf<"dial">): Promise<string> {
  const { address, node, identity, features } = target;
  const introduction = { name: "", address: "", zone: "", features };
  const dialer = createDialer(
    env,
    () => identity,
    () => introduction,
    { dataLinks: true },
  );
  const link = await dialer.dial(address, { node }, new AbortController().signal);
  const onViolation = (reason: string): void => {
    post({ type: "violation", link: number, reason });
    link.close(reason);
  };
  const receiver = new LinkReceiver(env.clock, { link, buffers, onViolation });
  links.set(number, { link, receiver });
  post({ type: "connected", link: number });
  link.receive((message) => {
    // The piece's `expect` was posted before its request was sent, but may still be queued.
    if (message.type === "piece") performQueued();
    if (message.type === "piece" || message.type === "data") receiver.handle(message);
    else onViolation(`sent ${message.type} on a data link`);
  });
  return await link.closed.finally(() => links.delete(number));
}

function performQueued(): void {
  for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port)) {
    perform(next.message);
  }
}

function expect({ id, link, channel, piece, bytes, needsHash }: CommandOf<"expect">): void {
  const receiver = links.get(link)?.receiver;
  if (receiver === undefined) return;
  const request: PieceRequest<BufferedPiece> = {
    channel,
    piece,
    bytes,
    needsHash: () => needsHash,
    received(received) {
      const { content, hash, compressed, transferMs } = received;
      const mark = hash ?? checksumMark(content);
      pieces.set(id, received);
      post({ type: "received", id, hash, mark, compressed, transferMs });
    },
  };
  pieces.set(id, { release: () => receiver.cancel(request) });
  receiver.expect(request);
}

/** The write is synchronous, so none can be in flight once the thread has exited. */
async function write({ id, fd, position }: CommandOf<"write">): Promise<void> {
  const content = pieces.get(id)?.content;
  assert(content !== undefined, "only a received piece can be written");
  const error = await explained("write a piece", async () => {
    for (let done = 0; done < content.length; ) {
      const written = writeSync(fd, content, done, content.length - done, position + done);
      if (written === 0) throw new IoError("io", "the file system wrote 0 bytes");
      done += written;
    }
    return null;
  }).catch((cause: unknown) => ({ code: errorCode(cause) ?? "io", message: errorMessage(cause) }));
  post({ type: "written", id, error });
}

function post(event: ThreadEvent): void {
  port.postMessage(event);
}
