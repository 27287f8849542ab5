// Structured logging with pino, as JSON or as one readable line per event.

import { createRequire } from "node:module";
import type Pino from "pino";
import type * as pinoPretty from "pino-pretty";
import type { Log, LogFields } from "../env.ts";
import { createStandardError } from "./standard-error.ts";

export type LogLevel = "debug" | "info" | "warn" | "error";
export type LogFormat = "pretty" | "json";

/** Receives complete lines, each with its line feed. */
export interface LogStream {
  write(text: string): unknown;
}

export interface NodeLogOptions {
  /** The lowest level that is written. */
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** Defaults to standard error, because standard output is for command results. */
  readonly stream?: LogStream;
  /** Colours in the pretty format; false when not given. */
  readonly color?: boolean;
}

/** Secrets must not be logged at all. These fields are redacted as a second line of defence. */
const redactedFields = ["authorization", "password", "secret", "token"];

/** The oldest warning is dropped for a new one, and a longer one is not recorded. */
const recentWarningsMax = 200;
const warningCharsMax = 8_192;

const require = createRequire(import.meta.url);

export function createNodeLog(
  service: string,
  options: NodeLogOptions,
): { readonly log: Log; flush(): void; recentWarnings(): unknown[] } {
  const pino = require("pino") as typeof Pino;
  const standardError = createStandardError((dropped) =>
    logger.error(
      { lines: dropped },
      "dropped log lines, because standard error did not accept them",
    ),
  );
  const lines = options.stream ?? standardError;
  const output = options.format === "json" ? lines : prettyLines(lines, options.color ?? false);
  const warnings: string[] = [];
  function write(line: string): void {
    if (/^\{"level":"(?:warn|error)"/.test(line) && line.length <= warningCharsMax) {
      warnings.push(line);
      if (warnings.length > recentWarningsMax) warnings.shift();
    }
    output.write(line);
  }
  const logger: Pino.Logger = pino(
    {
      level: options.level,
      base: { service },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: pino.stdSerializers.errWithCause },
      redact: { paths: redactedFields, censor: "[redacted]" },
    },
    { write },
  );
  const recentWarnings = (): unknown[] => warnings.map((line) => JSON.parse(line));
  return { log: wrap(logger), flush: standardError.flush, recentWarnings };
}

/**
 * The pretty format is always one line per event, with a time that commands accept:
 * `[2026-01-31 12:03:04.123 +0100] INFO: message key="two words"`.
 */
function prettyLines(lines: LogStream, color: boolean): LogStream {
  // Loaded on demand, so that a service with JSON logs starts faster.
  const { prettyFactory } = require("pino-pretty") as typeof pinoPretty;
  const render = prettyFactory({
    colorize: color,
    colorizeObjects: false,
    translateTime: "SYS:yyyy-mm-dd HH:MM:ss.l o",
    hideObject: true,
    // pino-pretty would print these before the message. Here all fields follow it.
    ignore: "name,pid,hostname,caller",
    messageFormat: prettyMessage,
    errorLikeObjectKeys: [],
  });
  return { write: (line) => lines.write(render(line)) };
}

const envelopeFields = new Set(["level", "time", "service", "msg"]);

function prettyMessage(line: Record<string, unknown>, messageKey: string): string {
  const fields = Object.entries(line).filter(([name]) => !envelopeFields.has(name));
  const words = fields.map(([name, value]) => `${name}=${prettyValue(value)}`);
  return [String(line[messageKey]), ...words].join(" ");
}

function prettyValue(value: unknown): string {
  if (typeof value === "string") return /^[^\s"=]+$/.test(value) ? value : JSON.stringify(value);
  if (isSerializedError(value)) return JSON.stringify(errorChain(value));
  return JSON.stringify(value);
}

interface SerializedError {
  readonly message: string;
  readonly stack: string;
  readonly cause?: unknown;
}

function isSerializedError(value: unknown): value is SerializedError {
  return typeof value === "object" && value !== null && "message" in value && "stack" in value;
}

/** The messages from the outermost to the first cause; the stacks are in the JSON format. */
function errorChain(error: SerializedError): string {
  return isSerializedError(error.cause)
    ? `${error.message}: ${errorChain(error.cause)}`
    : error.message;
}

function wrap(logger: Pino.Logger): Log {
  return {
    debug: (message, fields) => logger.debug(fields ?? {}, message),
    info: (message, fields) => logger.info(fields ?? {}, message),
    warn: (message, fields) => logger.warn(fields ?? {}, message),
    error: (message, fields) => logger.error(fields ?? {}, message),
    mark: (name) => logger.debug({ mark: true }, name),
    with: (fields: LogFields) => wrap(logger.child(fields)),
  };
}
