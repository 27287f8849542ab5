// Converts refusals to and from the message `refused`. Nodes without the feature `refusal-cause` express
// a cause as a phrase in the text. No other file depends on the wording of a refusal.

import type { MessageOf } from "../wire/messages.ts";
import { causeOf, causeOfStatus, isCause, type SourceFailure } from "./refusals.ts";
import type { Refusal, RefusalCause } from "./source.ts";

type Refused = Omit<MessageOf<"refused">, "type" | "request">;

/** The phrases of releases 0.1 to 0.4. For reading and for writing, the first match decides. */
const phrases: readonly (readonly [RefusalCause, string])[] = [
  ["too-large", "the manifest is too large to relay"],
  ["declined", "pull from it directly"],
  ["declined", "is not in the list of allowed registries"],
  ["declined", "too many requests: this node already has"],
  ["declined", "is not among the registries that are read here"],
  ["declined", "the node has to ask it itself"],
  ["declined", "questions open already"],
  ["declined", "ask the registry itself"],
  ["unconfirmed", "to a HEAD request, possibly from a proxy or a redirect target"],
  ["outage", "from a proxy or a redirect target"],
  ["outage", "the token service is unavailable"],
  ["wrong-login", "the token service has refused the login"],
];

export function refusalFromWire(refused: Refused): SourceFailure {
  const { status, challenge, message, cause = causeInText(refused) } = refused;
  // A later release's cause neither withdraws content nor lets the node respond from its records.
  return {
    status,
    challenge: challenge || null,
    message,
    cause: isCause(cause) ? cause : "declined",
  };
}

export function refusalToWire(
  link: { supports(feature: "refusal-cause"): boolean },
  refusal: Refusal,
): Refused {
  const { status, message } = refusal;
  const refused = { status, challenge: refusal.challenge ?? "", message };
  const cause = causeOf(refusal);
  if (link.supports("refusal-cause")) return { ...refused, cause };
  const phrase = phrases.find(([each]) => each === cause)?.[1];
  if (phrase === undefined || causeInText(refused) === cause) return refused;
  return { ...refused, message: `${message} (${phrase})` };
}

function causeInText({ status, message }: Refused): RefusalCause {
  const usual = causeOfStatus(status);
  const cause = phrases.find(([, phrase]) => message.includes(phrase))?.[0] ?? usual;
  return cause === "wrong-login" && usual !== "denied" ? usual : cause;
}
