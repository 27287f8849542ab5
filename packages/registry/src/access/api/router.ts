// What the management API and a console have in common: routing, validation, and the encoding of replies
// and errors.

import { STATUS_CODES } from "node:http";
import { Readable } from "node:stream";
import { type Env, errorCode, errorMessage } from "@sampan/env";
import { statusTextWith } from "@sampan/oci/model";
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from "fastify";
import { fastify } from "fastify";
import { failed } from "./failure.ts";
import { compileLazily } from "./lazy-validators.ts";
import { normalizeQuery } from "./query.ts";
import { ResponseLimitError } from "./response-limits.ts";
import type { AnyReply, ApiReply, ApiRequest, Route } from "./route.ts";
import { validationText } from "./validation.ts";

/** The maximum size of a request body, in bytes. */
const bodyBytesMax = 1024 * 1024;
/** The maximum length of a path parameter. */
const paramCharsMax = 1024;
/** Terraform's provider ends some paths with a slash. */
export const routerOptions = { maxParamLength: paramCharsMax, ignoreTrailingSlash: true };

/** Returns a Fastify instance without routes. It sends its own errors with `send`. */
export function createRouter(env: Env, send: typeof sendReply): FastifyInstance {
  const app = fastify({
    logger: false,
    bodyLimit: bodyBytesMax,
    routerOptions,
    requestIdHeader: "x-request-id",
    genReqId: () => env.random.uuid(),
    exposeHeadRoutes: false,
    // Without this, Fastify loads Ajv at once, and fast-json-stringify, which no route uses.
    schemaController: {
      compilersFactory: { buildValidator: noValidator, buildSerializer: noSerializer },
    },
    schemaErrorFormatter: (errors, part) => new Error(validationText(errors, part)),
    // Called for a path that is rejected before routing.
    frameworkErrors: (_error, _request, reply) => {
      send(reply, failed("bad-request", "the request path has invalid percent-encoding"));
    },
  });
  app.setValidatorCompiler(compileLazily);
  app.setNotFoundHandler((_request, reply) => send(reply, failed("not-found", "no such endpoint")));
  app.setErrorHandler((error, request, reply) => send(reply, failureOf(env, error, request)));
  return app;
}

export function routeOptionsOf(route: Route): Omit<RouteOptions, "handler"> {
  const { params, query, body } = route.schema;
  return {
    method: route.method,
    url: route.path,
    config: { operation: route.operation },
    schema: {
      ...(params === undefined ? {} : { params }),
      ...(query === undefined ? {} : { querystring: query }),
      ...(body === undefined ? {} : { body }),
    },
    preValidation: (request, _reply, done) => {
      if (query !== undefined) request.query = normalizeQuery(query, request.query);
      done();
    },
  };
}

function noValidator(): never {
  throw new Error("`compileLazily` compiles every request schema");
}

function noSerializer(): never {
  throw new Error(
    "a route must not give Fastify a response schema, because `send` encodes the body",
  );
}

export function isSearch(query: unknown): boolean {
  return typeof query === "object" && query !== null && ("q" in query || "sort" in query);
}

/** Encodes the body and reserves its memory until the client has received it. */
export function reserved(answer: AnyReply, { reserve }: ApiRequest): AnyReply {
  const { body } = answer;
  if (body === null || body instanceof Readable) return answer;
  const encoded = encode(body);
  reserve(encoded.length);
  return { ...answer, headers: { "Content-Type": typeOf(body), ...answer.headers }, body: encoded };
}

function encode(body: object | boolean | string): Buffer {
  if (Buffer.isBuffer(body)) return body;
  return Buffer.from(typeof body === "string" ? body : JSON.stringify(body));
}

const typeOf = (body: unknown): string =>
  `${typeof body === "string" ? "text/plain" : "application/json"}; charset=utf-8`;

export function sendReply(reply: FastifyReply, answer: AnyReply): FastifyReply {
  reply.code(answer.status).header("X-Request-Id", reply.request.id);
  reply.header("X-Content-Type-Options", "nosniff");
  if (answer.reason)
    reply.raw.statusMessage = statusTextWith(STATUS_CODES[answer.status] ?? "", answer.reason);
  for (const [name, value] of Object.entries(answer.headers ?? {})) reply.header(name, value);
  // Fastify would serialize a null body as "null".
  if (answer.body === null) return reply.send();
  if (answer.body instanceof Readable) return reply.send(answer.body);
  if (!reply.hasHeader("Content-Type")) reply.type(typeOf(answer.body));
  return reply.send(encode(answer.body));
}

// Fastify's own errors have a code and a status. Any other is internal, and its message is only
// logged.
function failureOf(env: Env, error: unknown, request: FastifyRequest): ApiReply {
  if (error instanceof ResponseLimitError) return error.reply;
  const code = errorCode(error);
  if (code === "FST_ERR_VALIDATION") return failed("bad-request", errorMessage(error));
  if (code === "FST_ERR_CTP_BODY_TOO_LARGE")
    return failed("too-large", "the request body is too large");
  if (code === "FST_ERR_CTP_INVALID_MEDIA_TYPE") {
    return failed("unsupported-media-type", "the request's Content-Type is not supported");
  }
  if (isClientError(error)) return failed("bad-request", errorMessage(error));
  // The store closes under a request that outlasts the server's shutdown.
  if (code === "unavailable" || code === "closed") {
    env.log.warn("the blob store or the metadata store is unavailable", {
      request: request.id,
      error: errorMessage(error),
    });
    return failed("unavailable", "the blob store or the metadata store is unavailable; try again", {
      "Retry-After": "5",
    });
  }
  env.log.error("request failed", {
    method: request.method,
    path: request.url.split("?", 1)[0],
    request: request.id,
    error,
  });
  return failed("unknown", "internal server error; see the server log for details");
}

function isClientError(error: unknown): boolean {
  if (typeof error !== "object" || error === null || !("statusCode" in error)) return false;
  const { statusCode } = error;
  return typeof statusCode === "number" && statusCode >= 400 && statusCode < 500;
}
