"""Proposes a disbursement and votes. Run it in the sandbox's directory."""

from tallyvault import Refused
from tallyvault_api import connect

with connect("genesis.json", "ben.key") as ben:
    outcome = ben.submit(
        "propose",
        title="Roof repair",
        destination="provider/sunny",
        amount=1250,
    )
    disbursement = outcome["id"]
    ben.submit("open", disbursement=disbursement)

with connect("genesis.json", "cleo.key") as cleo:
    # A vote names the hash of the text that the voter has read.
    proposal = cleo.get(f"/v1/treasury/disbursements/{disbursement}")
    print(proposal["title"], proposal["amount"], proposal["status"])
    vote = {
        "disbursement": disbursement,
        "content": proposal["content"],
        "verdict": "approve",
    }
    outcome = cleo.submit("vote", **vote)

    file, receipt = cleo.receipt(outcome["receipts"][0])
    step = receipt.body or {}
    print("verified:", step["action"], "by", step["by"])

    try:
        cleo.submit("vote", **vote)
    except Refused as refused:
        print("second vote:", refused.code)
