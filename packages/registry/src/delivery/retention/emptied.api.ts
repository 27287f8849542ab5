// Adds the repositories that a saved policy would empty to the reply.

import { type ApiReply, type ApiRequest, withWarnings } from "../../access/index.ts";
import { type ApiSavedRetention, preferEmptied } from "../../base/index.ts";
import type { Emptied } from "./emptied.ts";

/** These fit the limits of `withWarnings`. The body has the remaining names. */
const linesMax = 6;
const lineCharsMax = 170;

export function withEmptied(
  { headers }: ApiRequest,
  reply: ApiReply,
  { names, isComplete }: Emptied,
): ApiReply<ApiSavedRetention> {
  const lines: string[][] = [];
  for (const name of names) {
    const last = lines.at(-1);
    if (last !== undefined && [...last, name].join(", ").length <= lineCharsMax) last.push(name);
    else if (lines.length < linesMax) lines.push([name]);
    else break;
  }
  const more = names.length - lines.flat().length;
  const texts = [
    ...lines.map((line) => `a run would empty ${line.join(", ")}`),
    more > 0 && `a run would empty ${more} more repositories, which a dry run lists`,
    !isComplete &&
      "not all repositories were checked; a dry run lists those that a run would empty",
  ];
  const body: ApiSavedRetention = { emptied_repositories: [...names], complete: isComplete };
  const wantsBody = headers["prefer"]?.includes(preferEmptied.prefer);
  return withWarnings(wantsBody ? { ...reply, body } : reply, texts, "retention");
}
