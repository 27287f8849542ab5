// `GET /history?span=` on a supernode's job port, from which a registry draws the swarm's charts.

import type { IncomingMessage } from "node:http";
import { type History, spanNames } from "@sampan/env/history";
import { formatHistory } from "@sampan/registry/schema";
import { failure, type Reply, wrongMethod } from "../preheat/job-reply.ts";

export function answerHistory(
  history: Pick<History, "read">,
  { method, url = "" }: IncomingMessage,
): Reply {
  if (method !== "GET") return wrongMethod("GET");
  const wanted = new URLSearchParams(url.split("?")[1]).get("span") ?? "hour";
  const span = spanNames.find((each) => each === wanted);
  return span === undefined
    ? failure(422, `span must be one of ${spanNames.join(", ")}`)
    : { status: 200, body: formatHistory(history.read(span)) };
}
