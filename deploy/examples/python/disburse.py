"""Proposes a disbursement and approves it. Run it in the directory of tallyvault dev."""

from tallyvault import Refused
from tallyvault_api import connect

with connect("genesis.json", "ben.key") as ben, connect("genesis.json", "cleo.key") as cleo:
    outcome = ben.submit("propose", title="Roof repair", destination="provider/sunny", amount=1250)
    disbursement = outcome["id"]
    ben.submit("open", disbursement=disbursement)

    # A vote names the hash of the text that the voter has read.
    proposal = cleo.get(f"/v1/treasury/disbursements/{disbursement}")
    print(proposal["title"], proposal["amount"], proposal["status"])
    vote = {"disbursement": disbursement, "content": proposal["content"], "verdict": "approve"}
    outcome = cleo.submit("vote", **vote)

    file, receipt = cleo.receipt(outcome["receipts"][0])
    step = receipt.body or {}
    print("verified:", step["action"], "by", step["by"])

    try:
        cleo.submit("vote", **vote)
    except Refused as refused:
        print("second vote:", refused.code)
