// The syslog messages of audit log entries, in the format that Harbor sends.

import type { ApiEvent } from "../../schema/index.ts";

export interface SyslogEndpoint {
  readonly host: string;
  readonly port: number;
}

/** Parses `HOST:PORT`, optionally after `tcp://`. Returns null for anything else. */
export function parseSyslogEndpoint(text: string): SyslogEndpoint | null {
  const [, name, ipv6, digits] =
    /^(?:tcp:\/\/)?(?:([\w.-]{1,253})|\[([\da-f:.]{2,45})\]):(\d{1,5})$/i.exec(text.trim()) ?? [];
  const host = name ?? ipv6;
  const port = Number(digits);
  return host !== undefined && port >= 1 && port <= 65_535 ? { host, port } : null;
}

export interface SyslogSender {
  readonly hostname: string;
  readonly pid: number;
}

/** Facility 0 and severity "info". */
const priority = 6;
/** By default, rsyslog starts a new message after 8 KiB, and a character takes up to three bytes. */
const changesCharsMax = 2_000;

/**
 * Returns one line. Where Harbor names its source file, the line has the entry's ID, by which a
 * receiver can drop duplicates.
 */
export function syslogLine(entry: ApiEvent, { hostname, pid }: SyslogSender): string {
  const time = entry.op_time.replace(/\.\d+Z$/, "Z");
  const goTime = entry.op_time.replace("T", " ").replace("Z", " +0000 UTC");
  // The name of a failed login is any text, which must not end its field or the line.
  const operator = entry.username.replace(/["\\]/g, "\\$&");
  const fields = `operator="${operator}" resourceType="${entry.resource_type}" time="${goTime}"`;
  const text =
    `${time} [INFO] [event:${entry.id}][${fields}]: action:${entry.operation}, ` +
    `resource:${entry.resource}, operation_description:${entry.operation_description}`;
  const { client_address, credential, changes } = entry;
  const values = changes && JSON.stringify(changes).slice(0, changesCharsMax);
  const extras = Object.entries({ client_address, credential, changes: values })
    .map(([name, value]) => (value === undefined ? "" : `, ${name}:${value}`))
    .join("");
  const oneLine = (text + extras).replace(/[\p{Cc}\u2028\u2029]/gu, " ");
  return `<${priority}>${time} ${hostname} audit[${pid}]: ${oneLine}\n`;
}
