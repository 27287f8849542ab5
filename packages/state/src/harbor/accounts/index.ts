// Carries over Harbor's passwords, robot secrets, company logins and endpoint credentials.

export { type DatabaseOptions, type HarborDatabase, readHarborDatabase } from "./database.ts";
export { withSecrets } from "./endpoint-secrets.ts";
export { type Accounts, listHarborProjects, readAccounts } from "./read.ts";
export { checkImporter, type ImportedUsers, importRobots, importUsers } from "./write.ts";
