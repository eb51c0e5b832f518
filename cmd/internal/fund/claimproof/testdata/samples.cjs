// Reads a verified proof, and writes the text of its page about the samples.
require('../../../../../transport/explorer/claimunits.js');
require('../../../../../transport/explorer/claimsamples.js');

const proof = JSON.parse(require('node:fs').readFileSync(0, 'utf8'));
const receipts = proof.settlements.map((body) => ({ body }));
process.stdout.write(globalThis.claimSamples({}).describe({ ...proof, receipts }).join(' '));
