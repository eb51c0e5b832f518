// Reads a list and the stream of events. Run it in the directory of tallyvault dev.
import { connect } from "tallyvault/api";

const audrey = connect("genesis.json", "audrey.key");
const { meters } = await audrey.get("/v1/meters", { limit: 10 });
for (const meter of meters) console.log(meter.meter, meter.provider, meter.payer);

for await (const event of audrey.events({ after: 0, kind: "reading_accepted" })) {
  console.log("first register:", event.readings[0].register);
  break; // the stream has no end
}
audrey.close();
