// Reads Harbor's paginated lists, searches them, and prints each page as it arrives: as table rows,
// as JSON or as names.

import type { ItemOf, ReadEndpoint, ReplyOf, Rest } from "@sampan/registry/api";
import { CommandFailure } from "../../failure.ts";
import { jsonText, openTable, printable } from "../../output.ts";
import type { Terminal } from "../../terminal.ts";
import { lineOf } from "./paths.ts";
import type { RouteRequest, ServerClient } from "./server-client.ts";
import type { Call } from "./verb.ts";

/** The largest page size that Harbor accepts. */
const pageSize = 100;
/** Stops the loop if a broken server returns pages forever. */
const pagesMax = 100_000;

export interface Rows<Row> {
  /** Maps each column header to its cell. Other servers may omit fields, so rows are partial. */
  readonly columns: Readonly<Record<string, (row: Partial<Row>) => unknown>>;
  /** Returns what --quiet prints: the identifier that other verbs accept. */
  readonly name: (row: Partial<Row>) => unknown;
  /** The plural noun for the message about an empty list, such as `projects`. */
  readonly plural: string;
  /** Replaces that message, if the list can be empty for reasons other than permissions. */
  readonly whenEmpty?: string;
  /** The maximum number of rows to print. */
  readonly limit?: number;
}

/** Prints every page of a list. */
export function printList<E extends ReadEndpoint>(
  call: Call,
  endpoint: E,
  list: RouteRequest<E, NoInfer<Rows<ItemOf<E>>>>,
): Promise<void> {
  const pages = pagesAt<ItemOf<E>>(call.server, lineOf(endpoint, list).path, list.limit);
  return printRows(call, pages, list);
}

export async function printRows<Row>(
  call: Call,
  pages: AsyncIterable<readonly Row[]> | Iterable<readonly Row[]>,
  rows: NoInfer<Rows<Row>>,
): Promise<void> {
  const { terminal, server, options } = call;
  const printer = openPrinter(terminal, rows, options);
  const limit = rows.limit ?? Number.POSITIVE_INFINITY;
  let count = 0;
  for await (const page of pages) {
    const shown = page.slice(0, limit - count);
    printer.add(shown);
    count += shown.length;
    if (count >= limit) break;
  }
  printer.end();
  if (count > 0 || options.json === true) return;
  // This goes to standard error, so that counting the lines of the output gives zero.
  const who = server.user ?? "anonymous";
  const message = rows.whenEmpty ?? `no ${rows.plural} at ${server.url} are visible to ${who}`;
  terminal.err(`sampan: ${message}\n`);
}

/** Returns the first page, which may decide the columns, and then all pages. */
export async function peek<Page>(
  pages: AsyncGenerator<Page>,
): Promise<[Page | undefined, AsyncGenerator<Page>]> {
  const first = await pages.next();
  async function* all(): AsyncGenerator<Page> {
    if (!first.done) yield first.value;
    yield* pages;
  }
  return [first.done ? undefined : first.value, all()];
}

interface Printer<Item> {
  add(items: readonly Partial<Item>[]): void;
  end(): void;
}

function openPrinter<Item>(
  terminal: Terminal,
  { columns, name }: Rows<Item>,
  options: { readonly json?: boolean; readonly quiet?: boolean },
): Printer<Item> {
  if (options.json === true) return openJson(terminal);
  if (options.quiet === true) {
    const line = (item: Partial<Item>) => `${printable(String(name(item)))}\n`;
    return { add: (items) => terminal.out(items.map(line).join("")), end: () => undefined };
  }
  const table = openTable(terminal, Object.keys(columns));
  const cells = Object.values(columns);
  return {
    add(items) {
      if (items.length > 0) table.add(items.map((item) => cells.map((cell) => textOf(cell(item)))));
    },
    end: () => undefined,
  };
}

/** Writes one JSON array incrementally. */
function openJson(terminal: Terminal): Printer<unknown> {
  let isFirst = true;
  return {
    add(items) {
      for (const item of items) {
        const text = jsonText(item, 2).replaceAll("\n", "\n  ");
        terminal.out(`${isFirst ? "[" : ","}\n  ${text}`);
        isFirst = false;
      }
    },
    end: () => terminal.out(isFirst ? "[]\n" : "\n]\n"),
  };
}

export function textOf(cell: unknown): string {
  return cell === undefined || cell === null || cell === "" ? "-" : String(cell);
}

/** Returns the first matching element, or null. */
export async function findIn<E extends ReadEndpoint>(
  server: ServerClient,
  endpoint: E,
  request: RouteRequest<E>,
  fits: (item: ItemOf<E>) => boolean,
): Promise<ItemOf<E> | null> {
  for await (const page of pagesAt<ItemOf<E>>(server, lineOf(endpoint, request).path)) {
    const found = page.find(fits);
    if (found !== undefined) return found;
  }
  return null;
}

/** Returns every element of a list that is known to be short. */
export async function readAll<E extends ReadEndpoint>(
  server: ServerClient,
  endpoint: E,
  ...request: Rest<RouteRequest<E>>
): Promise<ItemOf<E>[]> {
  const items: ItemOf<E>[] = [];
  for await (const page of pagesOf(server, endpoint, ...request)) items.push(...page);
  return items;
}

/** Yields the pages of a list, following the `Link` header. */
export function pagesOf<E extends ReadEndpoint>(
  server: ServerClient,
  endpoint: E,
  ...[request]: Rest<RouteRequest<E>>
): AsyncGenerator<readonly ItemOf<E>[]> {
  return pagesAt(server, lineOf(endpoint, request).path);
}

/** Yields the body of each page, for a route whose pages are not arrays. */
export function responsesOf<E extends ReadEndpoint>(
  server: ServerClient,
  endpoint: E,
  request: RouteRequest<E>,
): AsyncGenerator<ReplyOf<E>> {
  return bodiesAt(server, lineOf(endpoint, request).path);
}

async function* pagesAt<Item>(
  server: ServerClient,
  path: string,
  wanted = Number.POSITIVE_INFINITY,
): AsyncGenerator<readonly Item[]> {
  const first = `${path}${path.includes("?") ? "&" : "?"}page_size=${Math.min(wanted, pageSize)}`;
  for await (const body of bodiesAt<Item[] | null>(server, first)) {
    // Harbor encodes an empty list as null.
    const page = body ?? [];
    if (!Array.isArray(page))
      throw new CommandFailure(
        `cannot list ${path}: the response from ${server.url} is not a JSON array`,
      );
    yield page;
  }
}

/** The links lead to the same route, so every page has the type of the first. */
async function* bodiesAt<Body>(server: ServerClient, path: string): AsyncGenerator<Body> {
  let next: string | null = path;
  for (let count = 0; next !== null; count += 1) {
    if (count >= pagesMax)
      throw new CommandFailure(
        `cannot list ${path}: ${server.url} returned more than ${pagesMax} pages`,
      );
    const answer = await server.send("GET", next);
    if (!answer.ok) throw server.refused(answer);
    yield answer.body as Body;
    next = nextLink(answer.headers.get("link"), server.url);
  }
}

/** Returns the path of the next page, or null. Links to other origins would leak the password. */
function nextLink(header: string | null, url: string): string | null {
  const link = /<([^>]*)>\s*;\s*rel="?next"?/.exec(header ?? "")?.[1];
  if (link === undefined || !URL.canParse(link, url)) return null;
  const { pathname, search, origin } = new URL(link, url);
  return origin === url || link.startsWith("/") ? `${pathname}${search}` : null;
}
