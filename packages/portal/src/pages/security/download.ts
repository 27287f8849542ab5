// Saves a response of the API as a file. A plain link could not send the API's request headers.

import { saveFile } from "../../components/save-file.ts";

export async function download(response: Promise<Response>, fileName: string): Promise<void> {
  saveFile(fileName, await (await response).blob());
}
