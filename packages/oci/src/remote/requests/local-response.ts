// Responses that hold no connection.

import type { HttpResponse } from "../http-client.ts";

type Head = Pick<HttpResponse, "status" | "header" | "rawHeaders">;

export function withBody(head: Head, body: Uint8Array): HttpResponse {
  return {
    ...head,
    async *stream() {
      yield body;
    },
    bytes: async () => body,
    discard: () => undefined,
  };
}

/** Returns an error response in place of a request that was not sent. */
export function localResponse(
  status: number,
  error: { readonly code: string; readonly message: string },
  more: Readonly<Record<string, string>> = {},
): HttpResponse {
  const headers = new Map(Object.entries({ "content-type": "application/json", ...more }));
  return withBody(
    { status, header: (name) => headers.get(name) ?? null, rawHeaders: [...headers].flat() },
    Buffer.from(JSON.stringify({ errors: [error] })),
  );
}
