// Proposes a disbursement and votes. Run it in the sandbox's directory.
import { Refused } from "tallyvault";
import { connect } from "tallyvault/api";

const ben = connect("genesis.json", "ben.key");
const cleo = connect("genesis.json", "cleo.key");

const { id: disbursement } = await ben.submit("propose", {
  title: "New inverter",
  destination: "provider/sunny",
  amount: 2400,
});
await ben.submit("open", { disbursement });

// A vote names the hash of the text that the voter has read.
const proposal = await cleo.get(`/v1/treasury/disbursements/${disbursement}`);
console.log(proposal.title, proposal.amount, proposal.status);
const vote = { disbursement, content: proposal.content, verdict: "approve" };
const outcome = await cleo.submit("vote", vote);

const { receipt } = await cleo.receipt(outcome.receipts[0]);
console.log("verified:", receipt.body?.action, "by", receipt.body?.by);

try {
  await cleo.submit("vote", vote);
} catch (error) {
  if (!(error instanceof Refused)) throw error;
  console.log("second vote:", error.code);
}
ben.close();
cleo.close();
