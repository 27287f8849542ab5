// High-water marks of the counters, as JSON files in `sampan.numbers/` beside the blobs. A writer adds
// a file and then deletes those that it has merged, so concurrent writers never lower a mark.

import { type Env, IoError } from "@sampan/env";
import type { SideFiles } from "../../base/index.ts";
import { highestOf, type Numbers } from "./numbers.core.ts";

const listingsMax = 5;

/** Stores and returns what `raise` makes of the current marks. */
export async function raiseMarks(
  env: Env,
  files: SideFiles,
  raise: (marks: Numbers) => Numbers,
): Promise<Numbers> {
  for (let listings = 0; listings < listingsMax; listings++) {
    const names = await files.list("numbers");
    const read = await Promise.all(names.map((name) => files.read("numbers", name)));
    const contents = read.filter((bytes) => bytes !== null);
    if (contents.length < names.length) continue;
    const marks = raise(highestOf(contents.map((bytes) => parseMarks(env, bytes))));
    const own = `${env.random.uuid()}.json`;
    await files.write("numbers", own, Buffer.from(JSON.stringify(marks)));
    for (const name of names) if (name !== own) await files.delete("numbers", name);
    return marks;
  }
  throw new IoError("io", "the files in sampan.numbers keep changing");
}

function parseMarks(env: Env, bytes: Uint8Array): Numbers {
  try {
    const entries = Object.entries<number>(JSON.parse(Buffer.from(bytes).toString()));
    return Object.fromEntries(entries.filter(([, last]) => Number.isSafeInteger(last)));
  } catch {
    env.log.warn("replacing a damaged file in sampan.numbers");
    return {};
  }
}
