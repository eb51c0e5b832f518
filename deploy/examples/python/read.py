"""Reads a list and the stream of events. Run it in the directory of tallyvault dev."""

from tallyvault_api import connect

with connect("genesis.json", "audrey.key") as audrey:
    for meter in audrey.get("/v1/meters", limit=10)["meters"]:
        print(meter["meter"], meter["provider"], meter["payer"])

    for event in audrey.events(after=0, kind="reading_accepted"):
        print("first register:", event["readings"][0]["register"])
        break  # the stream has no end
