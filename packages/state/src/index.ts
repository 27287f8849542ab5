// A registry's configuration as one document: export, plan and apply.

export { type Api, ApiError } from "./api.ts";
