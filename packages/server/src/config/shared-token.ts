// The token of the preheat port or the reporter. Clients send it in a header, so it must be printable ASCII.

import { err, ok } from "@sampan/env";
import { type Kind, secret } from "./kind.ts";

const text = secret({ min: 16, max: 1_024 });

export const sharedToken: Kind<string> = {
  ...text,
  parse(given) {
    const parsed = text.parse(given.trim());
    if (!parsed.ok) return parsed;
    if (/^[\x21-\x7e]+$/.test(parsed.value)) return ok(parsed.value);
    return err("contains a space, a line break or a character that is not ASCII");
  },
};
