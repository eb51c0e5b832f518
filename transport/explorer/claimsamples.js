// claimSamples draws the samples of a proof again and describes them, as samples.go and visits.go of package claimproof do.
/** @param {any} verifyReceipt the function of verify.js, with its helpers */
const claimSamples = (verifyReceipt) => {
  'use strict';

  /** @typedef {Record<string, any>} Body */
  /** @typedef {{readings: Record<string, string[]>, earlier: number, meters: string[]}} Drawn */
  /** @typedef {{settlements: Body[], receipts: {body: Body}[], samples: Drawn[], unitOf: Record<string, string>}} Proof */
  /**
   * @typedef {{meter: string, market: string, readings: string[], hasUnits: boolean, failed: boolean, isRestored: boolean,
   *   deducted: bigint, undone: bigint}} Row a settled meter; undone is the part of deducted that contests restored
   */

  const KWH_DECIMALS = new Map([['MWh', 6], ['GWh', 3]]);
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

  /** @param {bigint | number} n */
  const number = (n) => n.toLocaleString('en-US');
  /** @param {number} n @param {string} noun */
  const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;
  /** @param {bigint[]} list */
  const sum = (list) => list.reduce((all, n) => all + n, 0n);

  /** @param {bigint} steps 10^-9 of a unit @param {string} unit of a market @returns {string} */
  const quantity = (steps, unit) => {
    if (steps < 0n) return `-${quantity(-steps, unit)}`;
    const decimals = KWH_DECIMALS.get(unit) ?? 9;
    const one = 10n ** BigInt(decimals);
    const fraction = `.${String(steps % one).padStart(decimals, '0')}`.replace(/\.?0*$/, '');
    const plural = unit === 'connection' && steps !== one ? 's' : '';
    return `${number(steps / one)}${fraction} ${KWH_DECIMALS.has(unit) ? 'kWh' : unit}${plural}`;
  };

  /** @param {Body[]} bodies @returns {Map<string, Body[]>} */
  const byMeter = (bodies) => {
    const groups = new Map();
    for (const b of bodies) {
      const meter = b.meter ?? b.facts?.find((/** @type {Body} */ f) => f.name === 'meter')?.value;
      if (!groups.has(meter)) groups.set(meter, []);
      groups.get(meter).push(b);
    }
    return groups;
  };

  /** @param {Body} s a settlement @returns {bigint} the steps that its verdict struck out */
  const struckBy = (s) => {
    const units = BigInt(s.excluded_after ?? 0) - BigInt(s.excluded_before ?? 0);
    return s.readings.list && units > 0n ? units * 10n ** BigInt(9 - s.decimals) : 0n;
  };
  /** @param {Body} s a settlement */
  const isDeduction = (s) => s.readings.list?.findLast((/** @type {Body} */ r) => r.reason)?.reason === 'sample';

  /** @param {Body[]} settlements of one meter in the claim @param {Body[]} receipts all about that meter @returns {Row} */
  const rowOf = (settlements, receipts) => {
    const [{ meter, market, to_measured_at: measured }] = settlements;
    const units = /** @type {any} */ (globalThis).claimUnits();
    receipts.forEach((b) => units.add(b));
    const month = units.monthOf(measured);
    const struck = sum(settlements.map(struckBy));
    const deducted = sum(settlements.filter(isDeduction).map(struckBy));
    const cited = settlements.flatMap((s) => s.readings.list ?? []);
    return {
      meter, market, deducted, readings: [...new Set(cited.map((reading) => reading.identity))],
      hasUnits: units.tables(month)[0].claimedUnits > 0n, failed: struck > deducted, isRestored: units.struck(month, market, '') < struck,
      undone: deducted - units.struck(month, market, 'sample'),
    };
  };

  /** @param {Row[]} rows of one market @param {string} unit */
  const deduction = (rows, unit) => {
    const losing = rows.filter((w) => w.deducted > 0n);
    if (losing.length === 0) return [`Nothing was deducted from other rows of ${rows[0].market}.`];
    const units = quantity(sum(losing.map((w) => w.deducted)), unit);
    const undone = sum(losing.map((w) => w.undone));
    const restored = undone > 0n ? [`Contests restored ${quantity(undone, unit)} of that.`] : [];
    return [`Deducted as sample: ${units} from ${count(losing.length, 'other row')} of ${rows[0].market}.`, ...restored];
  };

  /** @param {Row[]} rows */
  const marketsOf = (rows) => [...new Set(rows.map((w) => w.market))].sort();
  /** @param {Drawn} s @param {Row} w @returns {string[]} the readings with which a row took part */
  const drawnAs = (s, w) => (Object.hasOwn(s.readings, w.meter) ? s.readings[w.meter] : []);
  /** @param {Drawn} s @param {Row[]} rows */
  const coveredBy = (s, rows) => marketsOf(rows.filter((w) => drawnAs(s, w).length > 0));

  /** @param {Drawn} s @param {Row[]} rows @param {Proof} r @returns {string[]} the sentences of visits.go */
  const results = (s, rows, r) => {
    const meters = new Set(s.meters);
    const drawn = rows.filter((w) => meters.has(w.meter));
    const failed = drawn.filter((w) => w.failed);
    const isResent = (/** @type {Row} */ w) => drawnAs(s, w).some((id) => !w.readings.includes(id));
    const markets = coveredBy(s, rows);
    const drawnAgain = r.samples.slice(r.samples.indexOf(s) + 1).flatMap((next) => coveredBy(next, rows));
    const ownMarkets = markets.filter((market) => !drawnAgain.includes(market));
    const later = rows.filter((w) => w.hasUnits && ownMarkets.includes(w.market))
      .flatMap((w) => w.readings.filter((id) => !r.samples.some((one) => drawnAs(one, w).includes(id))));
    /** @param {number} n @param {string} noun @param {string} text */
    const ifAny = (n, noun, text) => (n > 0 ? [text.replace('%s', count(n, noun))] : []);
    return [
      `${failed.length} of ${count(meters.size, 'visit')} failed.`,
      ...ifAny(failed.filter((w) => w.isRestored).length, 'failed row', 'Contests restored units of %s.'),
      ...ifAny(drawn.filter((w) => isResent(w) && !w.hasUnits).length, 'drawn row', 'The company took back %s after the draw.'),
      ...ifAny(drawn.filter((w) => isResent(w) && w.hasUnits).length, 'drawn row', 'The company sent %s again after the draw, perhaps with other units.'),
      ...ifAny(drawn.filter((w) => !isResent(w) && !w.hasUnits).length, 'drawn row', '%s had no units: rows of zero, or repaired houses that failed again.'),
      ...ifAny(meters.size - drawn.length, 'drawn row', 'This proof has no verdict on %s.'),
      ...ownMarkets.flatMap((market) => deduction(rows.filter((w) => w.market === market), r.unitOf[market] ?? 'units')),
      ...ifAny(later.length, 'reading', '%s came later, and took part in no draw.'),
    ];
  };

  /** @param {Proof} r a verified proof @returns {string[]} a paragraph for each sample */
  const describe = (r) => {
    if (r.samples.length === 0) return ['None is in this proof.'];
    const receipts = byMeter(r.receipts.map((receipt) => receipt.body));
    const rows = [...byMeter(r.settlements)].map(([meter, own]) => rowOf(own, receipts.get(meter) ?? []));
    const covered = r.samples.flatMap((s) => coveredBy(s, rows));
    const others = marketsOf(rows.filter((w) => w.hasUnits && !covered.includes(w.market)));
    const draws = r.samples.map((s) => [
      `${s.meters.length} of ${Object.keys(s.readings).length} meters were drawn with two keys, and again by this page.`,
      ...(s.earlier ? [`This was draw ${s.earlier + 1} for the claim, so ask for the earlier ones.`] : []),
      ...results(s, rows, r),
    ].join(' '));
    return [...draws, ...others.map((market) => `No sample in this proof covers ${market}.`)];
  };
  return { verify, describe, quantity };
};
Object.assign(globalThis, { claimSamples });
