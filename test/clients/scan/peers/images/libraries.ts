// Applications whose libraries were installed by npm, pip and conda.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { installConda, installNpm, installPython } from "../../installers.ts";
import type { Recipe } from "./recipe.ts";

const npmPackages = {
  express: "4.16.0",
  jquery: "3.3.1",
  "js-yaml": "3.12.0",
  jsonwebtoken: "8.3.0",
  lodash: "4.17.4",
  marked: "0.3.5",
  "node-forge": "0.9.0",
  request: "2.81.0",
  "sanitize-html": "1.11.1",
  sequelize: "4.44.0",
  undici: "5.0.0",
  ws: "3.3.0",
};

export const npm: Recipe = {
  name: "npm",
  inputs: npmPackages,
  hasFindings: true,
  fill: ({ root }) => installNpm(join(root, "app"), npmPackages),
};

const pythonPackages = [
  ...["aiohttp==3.8.3", "Babel==2.8.0", "bleach==3.1.0", "celery==5.2.1", "certifi==2020.6.20"],
  ...["cryptography==3.3.1", "Django==2.2.10", "Flask==1.1.1", "Flask-Cors==3.0.8", "idna==2.8"],
  ...["ipython==7.16.0", "Jinja2==2.10", "lxml==4.9.2", "Mako==1.1.3", "paramiko==2.4.1"],
  ...["Pillow==9.3.0", "pip==20.0.2", "Pygments==2.5.2", "PyJWT==1.7.1", "requests==2.19.1"],
  ...["ruamel.yaml==0.17.21", "setuptools==65.5.0", "sqlparse==0.4.1", "Twisted==21.2.0"],
  ...["typing_extensions==4.4.0", "urllib3==1.24.1", "waitress==1.3.0", "Werkzeug==0.15.2"],
  "wheel==0.45.1",
];

export const pypi: Recipe = {
  name: "pypi",
  inputs: pythonPackages,
  hasFindings: true,
  fill: ({ root }) =>
    installPython(join(root, "usr/local/lib/python3.11/site-packages"), pythonPackages),
};

const condaPackages = ["python==3.9.7", "jinja2==2.11.2", "requests==2.25.1", "pyyaml==5.4.1"];

export const conda: Recipe = {
  name: "conda",
  inputs: condaPackages,
  contains: ["conda python 3.9.7", "conda pyyaml 5.4.1"],
  hasFindings: true,
  async fill({ root }) {
    await mkdir(join(root, "opt"));
    await installConda(join(root, "opt/conda"), [
      "--relocate-prefix=/opt/conda",
      "--no-pyc",
      ...condaPackages,
    ]);
  },
};
