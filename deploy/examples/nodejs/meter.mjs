// Submits a reading, disputes its settlement, and withdraws. Run it in the directory of tallyvault dev.
import { connect } from "tallyvault/api";

const sunny = connect("genesis.json", "sunny.key");
const city = connect("genesis.json", "city.key");

const { meters } = await sunny.get("/v1/meters", { meter: "roof-1" });
const register = BigInt(meters[0].base.register) + 2000n; // 2.000 kWh more
const reading = await sunny.submit("submit_reading", { market: "energy", meter: "roof-1", register, measured_at: Date.now() });

for await (const { receipt: settled } of city.events({ after: reading.leaf, kind: "settlement", meter: "roof-1" })) {
  const disputes = [{ settlement: settled.settlement, owed: 1500 }]; // 1.500 kWh
  const outcome = await city.submit("dispute", { market: "energy", disputes, reason: "not_owed" });
  console.log("settled:", settled.delta, "disputed:", outcome.accepted);
  break;
}

const { id } = await city.submit("withdraw", { amount: 500, payee: "DE89370400440532013000" });
console.log("withdrawal:", id);
sunny.close();
city.close();
