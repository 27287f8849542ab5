// Imports a Harbor's configuration, accounts and content.

export { connectHarbor, connectSampan, type Side } from "./connections.ts";
export { compareContent, copyContent, surveyContent } from "./content/index.ts";
export type { Finding } from "./finding.ts";
