// Saves a response of the API as a file. A plain link could not send the API's request headers.

import { type Query, request } from "../../api/client.ts";
import { saveFile } from "../../components/save-file.ts";

export async function download(target: string, fileName: string, query?: Query): Promise<void> {
  const response = await request("GET", target, { query });
  saveFile(fileName, await response.blob());
}
