// The server's side of gRPC's protocol, with a plain HTTP/2 client that controls every byte.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientHttp2Stream, connect, constants, type OutgoingHttpHeaders } from "node:http2";
import { PassThrough } from "node:stream";
import { type TestContext, test } from "node:test";
import { deflateSync, gzipSync } from "node:zlib";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { HealthCheckRequest, HealthCheckResponse } from "../proto/health.ts";
import { strictMessage } from "../proto/message.ts";
import { service, stream, unary } from "../proto/service.ts";
import { encodeFramed, IncomingMessages, messageBytesMax } from "./framing.ts";
import { CallRefused, type Handlers } from "./handlers.ts";
import { routes, serveRpc } from "./server.ts";

const Echo = service("test.Echo", {
  One: unary(HealthCheckRequest, HealthCheckResponse),
  Strict: unary(strictMessage("test.Strict", {}), HealthCheckResponse),
  Many: stream(HealthCheckRequest, HealthCheckResponse),
  Texts: stream(HealthCheckRequest, HealthCheckRequest),
});

type Open = (method: string, headers?: OutgoingHttpHeaders) => ClientHttp2Stream;

async function serve(context: TestContext, handlers: Handlers<typeof Echo.methods>): Promise<Open> {
  const log = { level: "error", format: "json", stream: { write: () => true } } as const;
  const env = createNodeEnv({ service: "test", log });
  const server = await serveRpc(env, routes(Echo, handlers), { host: "127.0.0.1", port: 0 });
  const session = connect(`http://127.0.0.1:${server.port}`);
  context.after(() => {
    session.destroy();
    return server.drain(0);
  });
  return (method, headers = {}) => {
    const fixed = {
      ":method": "POST",
      ":path": `/test.Echo/${method}`,
      "content-type": "application/grpc",
    };
    return session.request({ ...fixed, ...headers }).on("error", () => undefined);
  };
}

async function outcomeOf(call: ClientHttp2Stream) {
  const headers: Record<string, unknown> = {};
  const chunks: Buffer[] = [];
  for (const moment of ["response", "trailers"])
    call.on(moment, (more) => Object.assign(headers, more));
  call.on("data", (chunk: Buffer) => chunks.push(chunk));
  await once(call, "end");
  return { status: Number(headers["grpc-status"]), headers, body: Buffer.concat(chunks) };
}

function framed(flag: number, bytes: Buffer, length = bytes.length): Buffer {
  const prefix = Buffer.alloc(5, flag);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, bytes]);
}

const plain = HealthCheckRequest.encode({ service: "abc" });
const abc = framed(0, plain);
const three = framed(0, HealthCheckResponse.encode({ status: 3 }));
const sized: Handlers<typeof Echo.methods> = { One: ({ service }) => ({ status: service.length }) };
const encoding = (name: string) => ({ "grpc-encoding": name });

const bodies: Readonly<Record<string, readonly [number, Buffer, OutgoingHttpHeaders?]>> = {
  "a plain message": [0, abc],
  "a plain message in a compressed call": [0, abc, encoding("gzip")],
  gzip: [0, framed(1, gzipSync(plain)), encoding("gzip")],
  deflate: [0, framed(1, deflateSync(plain)), encoding("deflate")],
  "a deadline that is years away": [0, abc, { "grpc-timeout": "99999999H" }],
  "an invalid deadline": [3, abc, { "grpc-timeout": "soon" }],
  "invalid gzip": [3, framed(1, plain), encoding("gzip")],
  "half a prefix": [3, abc.subarray(0, 3)],
  "half a message": [3, abc.subarray(0, 7)],
  "a length over the limit": [8, framed(0, plain, messageBytesMax + 1)],
  "an unknown compression": [12, framed(1, plain), encoding("snappy")],
  "no message": [12, Buffer.alloc(0)],
  "two messages": [12, Buffer.concat([abc, abc])],
};

test("a unary call gets the status that its bytes deserve, and the connection goes on", async (context) => {
  const open = await serve(context, sized);
  for (const [what, [expected, bytes, headers]] of Object.entries(bodies)) {
    const { body, status } = await outcomeOf(open("One", headers).end(bytes));
    assert.deepEqual([status, body], [expected, expected === 0 ? three : Buffer.alloc(0)], what);
  }
  const page = await outcomeOf(open("One", { "content-type": "text/plain" }).end(abc));
  assert.equal(page.headers[":status"], 415);
});

test("a stream without responses gets headers, so its client drops what it has sent", async (context) => {
  const open = await serve(context, {
    async *Many(requests) {
      yield { status: (await Array.fromAsync(requests)).length };
    },
  });
  const call = open("Many");
  const outcome = outcomeOf(call);
  call.write(abc);
  await once(call, "response");
  call.end(Buffer.concat([abc, abc]));
  const { body, status } = await outcome;
  assert.deepEqual([status, body], [0, three]);
});

test("responses that wait for their reader keep their bytes while others are sent", async (context) => {
  const textsOf = (letter: string) =>
    Array.from({ length: 40 }, (_, at) => `${letter}${at % 10}`.repeat(3_000 + 2_000 * (at % 9)));
  const open = await serve(context, {
    async *Texts(requests) {
      for await (const { service: letter } of requests) {
        for (const service of textsOf(letter)) yield { service };
      }
    },
  });
  const encode = (service: string) => encodeFramed(HealthCheckRequest, { service });
  const ask = (letter: string) => open("Texts").end(encode(letter));
  const check = async (letter: string, call: ClientHttp2Stream) => {
    const { body } = await outcomeOf(call);
    assert.ok(body.equals(Buffer.concat(textsOf(letter).map(encode))), letter);
  };
  const unread = ask("a");
  await once(unread, "response");
  await Promise.all([..."bcd"].map((letter) => check(letter, ask(letter))));
  await check("a", unread);
});

test("a status message may have any characters", async (context) => {
  const open = await serve(context, {
    One() {
      throw new CallRefused("not-found", "größe\n100% \ud800");
    },
  });
  const { headers } = await outcomeOf(open("One").end(abc));
  assert.equal(decodeURIComponent(String(headers["grpc-message"])), "größe\n100% \ufffd");
});

test("a deadline ends a stream that has responded, and aborts its handler", async (context) => {
  const signals: AbortSignal[] = [];
  const open = await serve(context, {
    async *Many(_, { signal }) {
      signals.push(signal);
      yield { status: 3 };
      await once(signal, "abort");
      yield { status: 4 };
    },
  });
  const { body, status } = await outcomeOf(open("Many", { "grpc-timeout": "20m" }));
  assert.deepEqual([status, body, signals[0]?.aborted], [4, three, true]);
});

test("a handler does not take a reset for the end of the requests", async (context) => {
  const events = new PassThrough({ objectMode: true });
  const open = await serve(context, {
    async *Many(requests) {
      try {
        for await (const _ of requests) yield { status: 3 };
        events.write("ended");
      } catch {
        events.write("failed");
      }
    },
  });
  const call = open("Many");
  call.write(abc);
  await once(call, "data");
  call.destroy(Object.assign(new Error("cancelled"), { code: constants.NGHTTP2_CANCEL }));
  assert.deepEqual(await once(events, "data"), ["failed"]);
});

test("messages are found wherever the chunks end", async () => {
  const { random } = createSimulatedWorld(1).env;
  for (const chunkBytesMax of [1, 7, 300, 100_000]) {
    const texts = Array.from({ length: 50 }, (_, index) =>
      `${index}`.repeat(random.int(3) * random.int(150)),
    );
    const bytes = Buffer.concat(
      texts.map((service) => encodeFramed(HealthCheckRequest, { service })),
    );
    const chunks = new PassThrough({ objectMode: true });
    for (let at = 0; at < bytes.length;) {
      const end = at + 1 + random.int(chunkBytesMax);
      chunks.write(bytes.subarray(at, end));
      at = end;
    }
    const found: unknown[] = [];
    for await (const each of new IncomingMessages(chunks.end(), HealthCheckRequest, "identity"))
      found.push(each);
    assert.deepEqual(
      found,
      texts.map((service) => ({ service })),
    );
  }
});

test("a stream is paused while its handler does not read, and loses nothing", async () => {
  const chunks = new PassThrough({ objectMode: true });
  const requests = new IncomingMessages(chunks, HealthCheckRequest, "identity");
  const paused = once(chunks, "pause");
  const message = encodeFramed(HealthCheckRequest, { service: "a".repeat(10_000) });
  for (let count = 0; count < 100; count++) chunks.write(message);
  chunks.end();
  await paused;
  let count = 0;
  for await (const _ of requests) count += 1;
  assert.equal(count, 100);
});

test("a request with an unsupported field gets the service's refusal, or else a status", async (context) => {
  const Strict = () => assert.fail("the handler ran");
  const answering = await serve(context, { Strict, refuseField: () => ({ status: 3 }) });
  const answered = await outcomeOf(answering("Strict").end(abc));
  assert.deepEqual([answered.status, answered.body], [0, three]);
  const failed = await outcomeOf((await serve(context, { Strict }))("Strict").end(abc));
  assert.equal(failed.status, 3);
  assert.match(decodeURI(`${failed.headers["grpc-message"]}`), /unknown field 1 of test\.Strict/);
});
