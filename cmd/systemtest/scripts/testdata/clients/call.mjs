// call.mjs KEY COMMAND FIELDS: submits a command and prints its outcome or refusal. The command "events" prints the stream.
import { connect } from "../../../../../deploy/examples/nodejs/api.mjs";
import { Key, Refused } from "../../../../../deploy/examples/nodejs/tallyvault.mjs";

const [key, command, text] = process.argv.slice(2);
const fields = JSON.parse(text);
if (fields.public_key) fields.public_key = Key.load(fields.public_key);

const client = connect("genesis.json", key);
try {
  if (command === "events") {
    for await (const event of client.events(fields)) console.log(event.receipt.action);
  } else {
    console.log(JSON.stringify(await client.submit(command, fields)));
  }
} catch (error) {
  if (!(error instanceof Refused)) throw error;
  console.log(JSON.stringify({ code: error.code }));
}
client.close();
