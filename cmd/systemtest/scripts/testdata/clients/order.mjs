// order.mjs PID...: sends signed commands in and out of order. Then it submits one while the nodes with these pids hang.
import assert from "node:assert/strict";

import { connect } from "../../../../../deploy/examples/nodejs/api.mjs";

/** @param {string} signal */
function signalNodes(signal) {
  for (const pid of process.argv.slice(2)) process.kill(Number(pid), signal);
}

const city = connect("genesis.json", "city.key", { lane: 3 });
const signed = [1, 2, 3, 4, 5].map((amount) => city.sign("withdraw", { amount, payee: "order" }));
const [first, second, passed, fourth, late] = await Promise.all(signed);
await assert.rejects(city.send(late, 0), { name: "OutcomeUnknown" });
await Promise.all([first, second, fourth, first].map((envelope) => city.send(envelope.json())));
await assert.rejects(city.send(passed), /did not take effect/);

signalNodes("SIGSTOP");
try {
  const began = performance.now();
  await assert.rejects(city.submit("withdraw", { amount: 6, payee: "order" }, 200), { name: "Unavailable" });
  assert.ok(performance.now() - began < 10_000, "the call waited for the timeout of a connection");
} finally {
  signalNodes("SIGCONT");
}

await city.submit("withdraw", { amount: 7, payee: "order" });
const { withdrawals } = await city.get("/v1/treasury/withdrawals", { after: undefined });
console.log(...withdrawals.filter((row) => row.payee === "order").map((row) => row.amount).sort());
city.close();
