// Names a container of Azure Blob Storage. Credentials are always explicit: there is no default chain.

export interface AzureWorkloadIdentity {
  readonly type: "workload-identity";
  readonly tenantId: string;
  readonly clientId: string;
  /** Holds the federated token, and is read again for each exchange. */
  readonly tokenFile: string;
  /** Like `https://login.microsoftonline.com/`. */
  readonly authorityHost: string;
}

export type AzureCredentials =
  | { readonly type: "key"; readonly key: string }
  | { readonly type: "sas"; readonly token: string }
  | AzureWorkloadIdentity;

export interface AzureTarget {
  /** Like `https://ACCOUNT.blob.core.windows.net` or `http://127.0.0.1:10000/devstoreaccount1`. */
  readonly endpoint: string;
  readonly account: string;
  readonly container: string;
  readonly credentials: AzureCredentials;
  /** If present, it replaces `credentials` and is asked for each request, so secrets can be rotated. */
  readonly readCredentials?: (() => Promise<AzureCredentials>) | undefined;
}

export interface AzureLocation extends AzureTarget {
  /** Empty, or ends with a slash. */
  readonly prefix: string;
}
