// Reads a list of proofs, each with a month and receipts, and writes the tables that the proof's page shows for them.
require('../../../../transport/explorer/claimunits.js');

const proofs = JSON.parse(require('node:fs').readFileSync(0, 'utf8'));
const tables = proofs.map(({ month, receipts }) => {
  const units = globalThis.claimUnits();
  receipts.forEach((receipt) => units.add(receipt));
  return units.tables(month).flatMap(({ market, lines }) => lines.map((l) => `${market}|${l.title}|${l.units ?? ''}|${l.amount}`));
});
process.stdout.write(JSON.stringify(tables));
