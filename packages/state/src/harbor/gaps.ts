// Reads around Harbor's broken objects, and remembers which lists are incomplete. What an import could
// not read may still exist, so its copy in Sampan must stay as it is.

import { errorMessage, IoError } from "@sampan/env";
import { type Api, ApiError, type ApiResponse, itemsIn } from "../api.ts";
import { subjectOf } from "../entries.ts";
import type { Kind } from "../kinds/kind.ts";
import type { Report } from "./finding.ts";

type Keys = readonly string[];

/** After this many in a row, the list itself is broken. */
const brokenItemsMax = 3;

export function createGaps(harbor: Api, report: Report) {
  /** For each incomplete list, the keys of the objects that were read. */
  const lists = new Map<string, ReadonlySet<string>>();

  /** `owner` has the keys of the list's parent object. */
  function add(kind: Kind, owner: Keys, read: readonly string[] = []): void {
    const earlier = lists.get(subjectOf(kind, owner));
    lists.set(subjectOf(kind, owner), new Set(read.filter((key) => earlier?.has(key) ?? true)));
  }

  /** Returns true if Harbor may have this object, although it or its parent was not read. */
  function has(kind: Kind, keys: Keys): boolean {
    const owner = keys.slice(0, -1);
    if (lists.get(subjectOf(kind, owner))?.has(keys.at(-1) ?? "") === false) return true;
    return kind.parent !== undefined && has(kind.parent, owner);
  }

  /** Returns the items of a list that can be read. Throws if Harbor is down or refuses the login. */
  async function read<Item>(
    [kind, ...owner]: readonly [Kind, ...Keys],
    load: (api: Api) => Promise<Item[]>,
    keyOf: (item: Item) => string,
  ): Promise<Item[]> {
    const causes: string[] = [];
    const items = await load(skipBrokenItems(harbor, (cause) => causes.push(cause))).catch(
      (error: unknown) => {
        if (endsImport(error)) throw error;
        causes.push(errorMessage(error));
        return [];
      },
    );
    for (const cause of causes)
      report("missing", subjectOf(kind, owner), `cannot read it from Harbor: ${cause}`);
    if (causes.length > 0) add(kind, owner, items.map(keyOf));
    return items;
  }

  const isComplete = (kind: Kind, owner: Keys = []) => !lists.has(subjectOf(kind, owner));
  return { add, has, read, isComplete };
}

export type Gaps = ReturnType<typeof createGaps>;

function endsImport(error: unknown): boolean {
  return error instanceof IoError || (error instanceof ApiError && error.status === 401);
}

/** Harbor fails a whole page for one broken item, so such a page is read again item by item. */
export function skipBrokenItems(api: Api, onBroken: (cause: string) => void): Api {
  async function readSingly(list: string, first: number, count: number, failure: ApiResponse) {
    const body: unknown[] = [];
    const causes: string[] = [];
    let last = failure;
    for (let page = first, inRow = 0; page < first + count; page += 1) {
      const path = `${list}page_size=1&page=${page}`;
      const response = await api.send("GET", path);
      inRow = response.status === 200 ? 0 : inRow + 1;
      if (inRow > 0) causes.push(new ApiError(`GET ${api.url}/api/v2.0${path}`, response).message);
      else body.push(...itemsIn(response, api, path));
      if (inRow === brokenItemsMax && body.length === 0) return failure;
      last = response;
      if (inRow === brokenItemsMax) break;
      if (inRow === 0 && !response.headers.get("link")?.includes('rel="next"')) break;
    }
    causes.forEach(onBroken);
    // If the page's last item is broken, only the next page can show whether the list goes on.
    const goesOn = last.status !== 200 && body.length + causes.length === count;
    const headers = goesOn ? new Headers({ link: 'rel="next"' }) : last.headers;
    return { status: 200, headers, body, text: "" };
  }
  return {
    url: api.url,
    async send(method, path, body) {
      const response = await api.send(method, path, body);
      const [, list, size, page] = /^(.*[?&])page_size=(\d+)&page=(\d+)$/.exec(path) ?? [];
      if (list === undefined || response.status !== 500) return response;
      return readSingly(list, (Number(page) - 1) * Number(size) + 1, Number(size), response);
    },
  };
}
