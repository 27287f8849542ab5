/** A part that can serve its own pages, on its admin port. */
export type ConsolePart = "supernode" | "store";

const metaOf = (name: string) =>
  globalThis.document?.querySelector<HTMLMetaElement>(`meta[name="${name}"]`)?.content;
const named = metaOf("console");

/**
 * The part whose console this is, or `null` in the registry's portal. A console has no session and only the
 * read routes of its part, so a page there shows no action and no link to the registry's pages.
 */
export const consolePart: ConsolePart | null =
  named === "supernode" || named === "store" ? named : null;

/** Set in the console of a store whose PD runs in another process. It is empty if addresses are hidden. */
export const remotePd: readonly string[] | undefined = metaOf("console-pd")
  ?.split(",")
  .filter(Boolean);

/** Where the logo, and a page that is not found, lead. */
export const homeLink: string =
  consolePart === null
    ? "/projects"
    : { supernode: "/admin/p2p", store: "/admin/store" }[consolePart];
