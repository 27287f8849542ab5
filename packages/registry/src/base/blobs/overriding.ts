// Wraps a blob store or an upload.

/** Passes every other member through, including the optional ones that only some stores have. */
export function overriding<Target extends object>(
  target: Target,
  members: Partial<NoInfer<Target>>,
): Target {
  return new Proxy(target, {
    get(_, name) {
      if (Object.hasOwn(members, name)) return Reflect.get(members, name);
      const member: unknown = Reflect.get(target, name);
      return typeof member === "function" ? member.bind(target) : member;
    },
  });
}
