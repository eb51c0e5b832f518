// A strict TypeScript program that uses the installed package. .ci/scripts checks its types, and does not run it.
import { Envelope, Gateway, Genesis, Key, Refused } from "tallyvault";
import { CommandPending, OutcomeUnknown, connect } from "tallyvault/api";

const city = connect("genesis.json", "city.key", { lane: 3, via: ["https://node.example:7200"] });
try {
  const outcome = await city.submit("withdraw", { amount: 500n, payee: "DE89370400440532013000" });
  const { file, receipt } = await city.receipt(outcome.receipts[0]);
  console.log(file.length, receipt.index satisfies number, receipt.cosigners satisfies string[]);
} catch (error) {
  if (error instanceof Refused) console.log(error.code satisfies string, error.logged satisfies boolean);
  if (error instanceof OutcomeUnknown) await city.send(error.envelope);
  if (error instanceof CommandPending) await city.send(error.pending.json());
}
const signed: Envelope = await city.sign("settle", { meter: "roof-1" });
for await (const event of city.events({ after: 0 })) console.log(event.kind);
city.close();

const gateway = new Gateway("outbox.log", Genesis.load("genesis.json"), Key.load("sunny.key"));
const seq: number = gateway.outbox.add({ market: "energy", meter: "roof-1", register: 1_200_000n });
console.log(await gateway.send(), gateway.outbox.reading(seq).fate);

// These mistakes show that the declarations do not allow everything.
// @ts-expect-error: the key file is missing
connect("genesis.json");
// @ts-expect-error: urls is a list
connect("genesis.json", "city.key", { urls: "https://node.example:7200" });
// @ts-expect-error: an ID is a string
signed.identity satisfies number;
// @ts-expect-error: a path is a string
Key.load(7);
