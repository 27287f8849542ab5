// Translates harbor.yml, the file of Harbor's installer, into a Sampan configuration file.

export { type Translation, translateInstaller } from "./translate.ts";
