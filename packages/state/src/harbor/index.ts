// Imports a Harbor's configuration, accounts and content.

export type { Finding } from "./finding.ts";
