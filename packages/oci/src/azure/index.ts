// The Azure Blob Storage client of the blob store and of backups. Importing it loads Microsoft's SDK.

export { AzureObjects } from "./objects.ts";
