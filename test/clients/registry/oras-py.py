"""Runs steps with one oras-py client that has its default settings. See oras-py.ts for the input."""

import json
import sys

import oras.client

given = json.load(sys.stdin)
client = oras.client.OrasClient(hostname=given["host"], insecure=True)
if given["login"] is not None:
    client.auth.set_basic_auth(*given["login"])
for step in given["steps"]:
    getattr(client, step["call"])(**step["with"])
