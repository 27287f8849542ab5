// A low-overhead HTTP client with keep-alive connections, for filling a registry and for fixed-rate
// loads.

import { Agent, type IncomingHttpHeaders, request } from "node:http";

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface Client {
  /** Throws if the status is 400 or higher. */
  send(method: string, path: string, what?: Sent): Promise<Answer>;
  close(): void;
}

export interface Sent {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Statuses of 400 or higher that are returned, not thrown. */
  readonly accepts?: readonly number[];
}

/** Returns a client for the registry at `url` that opens at most `connections` connections. */
export function createClient(url: string, connections: number): Client {
  const { hostname, port } = new URL(url);
  const agent = new Agent({ keepAlive: true, maxSockets: connections });
  const send = (method: string, path: string, { headers = {}, body, accepts = [] }: Sent = {}) =>
    new Promise<Answer>((resolve, reject) => {
      const length = { "Content-Length": String(body?.byteLength ?? 0) };
      const options = { hostname, port, path, method, agent, headers: { ...headers, ...length } };
      const sent = request(options, (response) => {
        const parts: Buffer[] = [];
        response.on("data", (part: Buffer) => parts.push(part));
        response.on("error", reject);
        response.on("end", () => {
          const status = response.statusCode ?? 0;
          const answer = { status, headers: response.headers, body: Buffer.concat(parts) };
          if (status < 400 || accepts.includes(status)) resolve(answer);
          else reject(new Error(`${method} ${path}: ${status} ${answer.body}`));
        });
      });
      sent.on("error", reject);
      sent.end(body);
    });
  return { send, close: () => agent.destroy() };
}

/** Calls the management API, and returns the JSON of the response or null. */
export async function callApi(client: Client, method: string, path: string, json?: object) {
  const headers = { "Content-Type": "application/json" };
  const sent = json && { headers, body: Buffer.from(JSON.stringify(json)) };
  const { body } = await client.send(method, `/api/v2.0/${path}`, sent);
  return body.length === 0 ? null : JSON.parse(body.toString());
}

/** Calls `work` for 0 … count − 1, with at most `atOnce` calls in flight. */
export async function eachAtOnce(
  count: number,
  atOnce: number,
  work: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const worker = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: Math.min(count, atOnce) }, worker));
}
