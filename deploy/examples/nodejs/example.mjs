// Delivers one measurement of a meter. Run it from a timer, once in each interval:
//
//     node example.mjs genesis.json sunny.key roof-1 1200000
import { FATE, Gateway, Genesis, Key } from "./tallyvault.mjs";

/**
 * Stores the register, sends all unsent readings, and returns the exit status.
 * @param {Gateway} gateway
 * @param {string} meter
 * @param {bigint} register
 * @returns {Promise<number>}
 */
async function deliver(gateway, meter, register) {
  const seq = gateway.outbox.add({ market: "energy", meter, register }); // on disk, also without a network
  const unsent = await gateway.send(60_000);
  await gateway.follow(10_000); // the oracles may have decided on earlier readings

  for (const r of gateway.outbox.readings().slice(-10)) console.log(r.seq, r.meter, r.register, r.fate, r.detail);
  if (unsent) {
    console.error(`${unsent} unsent, kept for the next run: ${gateway.obstacle?.message ?? "see above"}`);
    return 3;
  }
  return gateway.outbox.reading(seq).fate === FATE.refused ? 1 : 0;
}

// A real gateway reads the register from its meter here, as a whole number of the smallest unit.
const [genesis, key, meter, register] = process.argv.slice(2);
if (process.argv.length !== 6 || !/^\d+$/.test(register)) {
  console.error("usage: example.mjs GENESIS KEY METER REGISTER");
  process.exit(2);
}
try {
  const gateway = new Gateway("outbox.log", Genesis.load(genesis), Key.load(key));
  process.exitCode = await deliver(gateway, meter, BigInt(register)).finally(() => gateway.close());
} catch (error) {
  console.error(`example.mjs: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
}
