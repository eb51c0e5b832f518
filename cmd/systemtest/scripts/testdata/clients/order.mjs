// order.mjs PID...: sends signed commands in and out of order. Then it submits one while the nodes with these pids hang.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";

import { connect } from "../../../../../deploy/examples/nodejs/api.mjs";

const pids = process.argv.slice(2);
const city = connect("genesis.json", "city.key", { lane: 3 });
const signed = [1, 2, 3, 4, 5].map((amount) => city.sign("withdraw", { amount, payee: "order" }));
const [first, second, passed, fourth, late] = await Promise.all(signed);
await assert.rejects(city.send(late, 0), { name: "OutcomeUnknown" });
await Promise.all([first, second, fourth, first].map((envelope) => city.send(envelope.json())));
await assert.rejects(city.send(passed), /did not take effect/);

try {
  execFileSync(fileURLToPath(new URL("hang.sh", import.meta.url)), pids);
  const began = performance.now();
  await assert.rejects(city.submit("withdraw", { amount: 6, payee: "order" }, 200), { name: "Unavailable" });
  assert.ok(performance.now() - began < 10_000, "the call waited for the timeout of a connection");
} finally {
  for (const pid of pids) process.kill(Number(pid), "SIGCONT");
}

await city.submit("withdraw", { amount: 7, payee: "order" });
const { withdrawals } = await city.get("/v1/treasury/withdrawals", { after: undefined });
console.log(...withdrawals.filter((row) => row.payee === "order").map((row) => row.amount).sort());
city.close();
