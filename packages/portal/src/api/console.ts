/** A part that can serve its own pages, on its admin port. */
export type ConsolePart = "supernode" | "store";

const named = globalThis.document?.querySelector<HTMLMetaElement>('meta[name="console"]')?.content;

/**
 * The part whose console this is, or `null` in the registry's portal. A console has no session and only the
 * read routes of its part, so a page there shows no action and no link to the registry's pages.
 */
export const consolePart: ConsolePart | null = named === "supernode" || named === "store" ? named : null;
