"""call.py KEY COMMAND FIELDS: submits a command and prints its outcome or refusal. The command "events" prints the stream."""

import json
import sys

from tallyvault import Key, Refused
from tallyvault_api import connect

key, command, text = sys.argv[1:]
fields = json.loads(text)
if "public_key" in fields:
    fields["public_key"] = Key.load(fields["public_key"])

with connect("genesis.json", key) as client:
    try:
        if command == "events":
            for event in client.events(**fields):
                print(event["receipt"]["action"], flush=True)
        else:
            print(json.dumps(client.submit(command, **fields)))
    except Refused as refused:
        print(json.dumps({"code": refused.code}))
