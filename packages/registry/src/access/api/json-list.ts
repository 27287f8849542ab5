// Builds the body of a list a few items at a time, so that large items never exist as objects all at
// once, and a list that is too large is rejected before it has been built.

import type { ApiRequest, Encoded } from "./route.ts";

const batchItems = 25;

/** Returns a JSON array. `render` returns the JSON text of each item of a batch. */
export async function jsonList<Item, Shown>(
  { reserve }: Pick<ApiRequest, "reserve">,
  items: readonly Item[],
  render: (batch: readonly Item[]) => Promise<readonly Encoded<Shown, string>[]>,
): Promise<Encoded<readonly Shown[]>> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for (let start = 0; start < items.length; start += batchItems) {
    const texts = await render(items.slice(start, start + batchItems));
    const text = (start === 0 ? "" : ",") + texts.join(",");
    bytes += Buffer.byteLength(text);
    reserve(bytes);
    parts.push(Buffer.from(text));
  }
  return Buffer.concat([Buffer.from("["), ...parts, Buffer.from("]")]) as Encoded<Shown[]>;
}

export const jsonTexts = <Value>(items: readonly Value[]) =>
  items.map((item) => JSON.stringify(item) as Encoded<Value, string>);
