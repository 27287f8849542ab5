// A batch of key-value pairs has the format of the engine's pages.

export { PageReader as BatchReader, PageWriter as BatchWriter } from "../../engine/row-page.ts";
