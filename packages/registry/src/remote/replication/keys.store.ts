// The records of one policy share a prefix, and so do those of one execution. In their keys, a byte after
// the ID tells the tables apart.

import { fields, type KeyFormat, u8, u32 } from "../../base/index.ts";

/** The ID of a policy or an execution, followed by that byte. */
export function withPart(part: number): KeyFormat<number> {
  return {
    encode: (id) => u32.encode(id) + u8.encode(part),
    decode(key) {
      const id = key.u32();
      key.u8();
      return id;
    },
  };
}

/** The prefix and key of a table of a policy's records. Always pass the policy to its `range`. */
export function policyPart<Rest extends object>(
  part: number,
  formats: { readonly [Name in keyof Rest]: KeyFormat<Rest[Name]> },
) {
  const policy = withPart(part);
  const rest = fields<Rest>(formats);
  const key: KeyFormat<{ readonly policy: number } & Readonly<Rest>> = {
    encode: (id) => policy.encode(id.policy) + rest.encode(id),
    decode: (segments) => ({ policy: policy.decode(segments), ...rest.decode(segments) }),
  };
  return { prefix: ["replication", 3] as const, part, key };
}
