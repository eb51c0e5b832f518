// Delivers one measurement of a meter. Run it from a timer, once in each interval:
//
//     node example.mjs genesis.json sunny.key roof-1 1200000
import { FATE, Gateway, Genesis, Key } from "tallyvault";

// A real gateway reads the register from its meter here, as a whole number of the smallest unit.
const [genesis, key, meter, register] = process.argv.slice(2);
if (process.argv.length !== 6 || !/^\d+$/.test(register)) {
  console.error("usage: example.mjs GENESIS KEY METER REGISTER");
  process.exit(2);
}

let gateway;
try {
  gateway = new Gateway("outbox.log", Genesis.load(genesis), Key.load(key));
  const seq = gateway.outbox.add({ market: "energy", meter, register: BigInt(register) }); // on disk, also without a network
  const unsent = await gateway.send(60_000);
  await gateway.follow(10_000); // the oracles may have decided on earlier readings

  for (const r of gateway.outbox.readings().slice(-10)) console.log(r.seq, r.meter, r.register, r.fate, r.detail);
  if (unsent) {
    console.error(`${unsent} unsent, kept for the next run: ${gateway.obstacle?.message ?? "see above"}`);
    process.exitCode = 3;
  } else if (gateway.outbox.reading(seq).fate === FATE.refused) process.exitCode = 1;
} catch (error) {
  console.error(`example.mjs: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
} finally {
  gateway?.close();
}
