// claimSamples draws the samples of a proof again and describes them, as samples.go of package claimproof does.
/** @param {any} verifyReceipt the function of verify.js, with its helpers */
const claimSamples = (verifyReceipt) => {
  'use strict';

  /** @typedef {Record<string, any>} Body */
  /** @typedef {{readings: Record<string, string[]>, earlier: number, meters: string[]}} Drawn */

  const { sha256, hex, signedBy, check } = verifyReceipt;
  /** @param {string} digits */
  const bytes = (digits) => Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));

  /** @param {Body} s a sample @returns {Promise<string[]>} its meters */
  const draw = async (s) => {
    /** @param {string} part @param {string} text */
    const message = (part, text) => {
      const type = `text/vnd.tallyvault.sample-${part}.v1`;
      return new TextEncoder().encode(`DSSEv1 ${type.length} ${type} ${text.length} ${text}`);
    };
    const meters = Object.keys(s.readings).sort();
    check(meters.every((m) => /^[a-z][a-z0-9._-]*$/.test(m) && /^([0-9a-f]{64},)+$/.test(`${s.readings[m].join()},`)), 'sample', 'its readings are malformed');
    const readings = hex(await sha256(meters.flatMap((m) => s.readings[m].map((/** @type {string} */ id) => `${m} ${id}\n`)).join('')));
    const request = message('request', `${s.claim}\n${readings}\n${s.count}\n${s.commitment}\n`);
    const id = await sha256(request);
    check(await signedBy(bytes(s.verifier.key), request, bytes(s.verifier.signature)) && s.payer.key !== s.verifier.key
      && await signedBy(bytes(s.payer.key), message('answer', `${hex(id)}\n${s.number}\n${s.earlier ?? 0}\n`), bytes(s.payer.signature))
      && hex(await sha256(bytes(s.secret))) === s.commitment, 'sample', 'its three parts do not fit together');
    const ranks = await Promise.all(meters.map(async (m) => `${hex(await sha256(id, bytes(s.secret), bytes(s.number), m))}${m}`));
    return ranks.sort().slice(0, s.count).map((rank) => rank.slice(64));
  };

  /** @param {{claim: string, samples: Body[]}} proof @returns {Promise<Drawn[]>} */
  const verify = ({ claim, samples }) => {
    check(samples.every((s) => s.claim === claim), 'sample', 'it belongs to another claim');
    return Promise.all(samples.map(async (s) => ({ readings: s.readings, earlier: Number(s.earlier ?? 0), meters: await draw(s) })));
  };

  /** @param {{settlements: Body[], samples: Drawn[]}} r a verified proof */
  const describe = (r) => {
    const cited = r.settlements.flatMap((s) => (s.readings.list ?? []).map((/** @type {Body} */ reading) => ({ ...reading, s })));
    const struck = new Set(cited.filter((c) => c.reason).map((c) => c.s.meter));
    const later = cited.filter((c) => !r.samples.some((s) => s.readings[c.s.meter]?.includes(c.identity))).length;
    return r.samples.map((s) => `${s.meters.length} of ${Object.keys(s.readings).length} meters were drawn with two keys, and again by this page. `
      + (s.earlier ? `This was draw ${s.earlier + 1} for the claim, so ask for the earlier ones. ` : '')
      + `Units were struck out on ${s.meters.filter((m) => struck.has(m)).length} of them.`).join(' ')
      + (r.samples.length && later ? ` ${later} later readings took part in no draw.` : '') || 'None is in this proof.';
  };
  return { verify, describe };
};
Object.assign(globalThis, { claimSamples });
