// claimProof checks the proof of a claim and describes it. It computes every figure from receipts that the committee
// signed, as package claim does. The signatures of single readings are left to the program.
/** @param {any} verifyReceipt the function of verify.js, with its helpers */
const claimProof = (verifyReceipt) => {
  'use strict';

  /** @typedef {Record<string, any>} Body */
  /** @typedef {{anchor: string, leaves: {leaf: string, text: string}[], hashes: string[]}} Bundle */
  /** @typedef {{units: bigint, value: bigint}} Measure */

  const { sha256, hex, equal, signedBy, check } = verifyReceipt;
  const STEP = 10n ** 9n;
  /** @param {string} digits */
  const bytes = (digits) => Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));

  /** @param {Bundle} bundle @param {unknown} policies */
  const verifyBundle = async ({ anchor, leaves, hashes }, policies) => {
    const signed = await verifyReceipt(anchor, policies);
    let [leaf, hash] = [0, 0];
    /** @type {(from: number, to: number) => Promise<Uint8Array>} */
    const subtree = async (from, to) => {
      if (leaf === leaves.length || Number(leaves[leaf].leaf) >= to) return Uint8Array.from(atob(hashes[hash++] ?? ''), (c) => c.charCodeAt(0));
      if (to - from === 1) {
        check(Number(leaves[leaf].leaf) === from, 'index', 'the receipts are not in order');
        return sha256(Uint8Array.of(0), leaves[leaf++].text);
      }
      let split = 1;
      while (split * 2 < to - from) split *= 2;
      const halves = [await subtree(from, from + split), await subtree(from + split, to)];
      check(halves.every((half) => half.length === 32), 'proof path', 'a hash is wrong');
      return sha256(Uint8Array.of(1), ...halves);
    };
    const root = await subtree(0, signed.size);
    check(equal(root, signed.root) && leaf === leaves.length, 'inclusion', 'its receipts do not lead to the root that the committee signed');
    return signed;
  };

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

  /** @param {string} name of the claim @param {Body[]} receipts @param {Set<string>} withdrawals ids of its payments */
  const addUp = (name, receipts, withdrawals) => {
    const [payer, provider, month] = name.split('/');
    /** @type {Map<string, Map<string, Measure>>} */
    const markets = new Map();
    const [settlements, payments] = /** @type {Map<string, Body>[]} */ ([new Map(), new Map()]);
    /** @type {[Map<string, bigint>, Map<string, string>]} */
    const [waiting, disputes] = [new Map(), new Map()];
    let released = 0n;
    /** @param {Body} s @param {string} part @param {bigint} count @param {string} [exact] */
    const add = (s, part, count, exact) => {
      const parts = markets.get(s.market) ?? new Map();
      const [{ units, value }, steps] = [parts.get(part) ?? { units: 0n, value: 0n }, count * 10n ** BigInt(9 - s.decimals)];
      markets.set(s.market, parts.set(part, { units: units + steps, value: value + (exact ? BigInt(exact) * STEP : steps * BigInt(s.unit_price)) }));
    };
    for (const b of receipts) {
      const fact = Object.fromEntries((b.facts ?? []).map((/** @type {Body} */ f) => [f.name, f.value]));
      const key = fact.settlement ?? `${b.market}/${b.settlement}`;
      const s = settlements.get(key);
      if (b.kind === 'settlement' && !s) {
        check(b.payer === payer && b.provider === provider && new Date(b.to_measured_at - 1).toISOString().startsWith(`${month}-`), 'claim', 'a settlement belongs to another one');
        b.struck = `Struck out: ${(b.readings.list?.findLast((/** @type {Body} */ r) => r.reason)?.reason ?? '').replaceAll('_', ' ')}`;
        settlements.set(key, b);
        const priced = BigInt(b.unit_price) > 0n;
        add(b, priced ? 'Accepted' : 'Beyond the agreement', BigInt(b.delta), b.gross);
        if (priced) add(b, 'Exact', BigInt(b.delta));
        if (b.restores) continue;
        add(b, b.struck, BigInt(b.excluded_after ?? 0) - BigInt(b.excluded_before ?? 0));
        add(b, 'Beyond the agreement', -(waiting.get(b.meter) ?? 0n));
        waiting.delete(b.meter);
      } else if (b.kind === 'notice') {
        check(fact.agreement === `${payer}/${provider}`, 'claim', 'a notice belongs to another one');
        waiting.set(fact.meter, (waiting.get(fact.meter) ?? 0n) + BigInt(fact.waiting));
        if (s) add(s, 'Beyond the agreement', BigInt(fact.outside) + BigInt(fact.waiting) + BigInt(fact.lost ?? 0));
      } else if (b.kind === 'withdrawal') {
        check(withdrawals.has(b.withdrawal) && b.account === `provider/${provider}`, 'claim', 'a payment belongs to another one');
        payments.set(b.withdrawal, b);
      } else if (b.kind === 'release' || b.kind === 'dispute') {
        check(s, 'claim', 'a receipt lacks its settlement');
        if (!s) continue;
        if (b.kind === 'release' && !b.rehearsal) released += BigInt(b.net);
        if (b.kind === 'release') continue;
        disputes.set(`${b.market}/${b.dispute}`, b.status === 'upheld' && b.upheld !== b.units ? 'partly upheld' : b.status.replace('agreed', 'open'));
        if (b.upheld) add(s, b.reason === 'excluded' ? s.struck : 'Refunded after a dispute', b.reason === 'excluded' ? -BigInt(b.upheld) : BigInt(b.upheld), b.refund);
        for (const l of b.legs ?? []) if (l.from === `provider/${provider}/held` && l.to === `provider/${provider}`) released += BigInt(l.amount);
      }
    }
    /** @param {(p: Body) => boolean} counts */
    const sum = (counts) => [...payments.values()].filter(counts).reduce((n, p) => n + BigInt(p.amount), 0n);
    check(settlements.size > 0 && sum((p) => p.state !== 'recalled') <= released, 'claim', 'its receipts do not cover its payments');
    return { payer, provider, month, markets, settlements: [...settlements.values()], payments: [...payments.values()], disputes: [...disputes.values()], paid: sum((p) => p.state === 'paid') };
  };

  /** @typedef {{readings: Record<string, string[]>, earlier: number, meters: string[]}} Drawn */
  /** @typedef {ReturnType<typeof addUp> & {samples: Drawn[], unitOf: Record<string, string>}} Verified */

  /** @param {string} file @param {unknown} policies @returns {Promise<Verified>} with the members of its last checkpoint */
  const verify = async (file, policies) => {
    const proof = JSON.parse(file);
    check(proof.format === 'tallyvault claim v1' && proof.bundles.length > 0, 'header', 'this is no proof of a claim of this version');
    let signed;
    for (const bundle of proof.bundles) signed = await verifyBundle(bundle, policies);
    const leaves = proof.bundles.flatMap((/** @type {Bundle} */ b) => b.leaves);
    check(leaves.every((/** @type {Body} */ l, /** @type {number} */ i) => i === 0 || Number(l.leaf) > Number(leaves[i - 1].leaf)), 'index', 'a receipt is there twice');
    const [payer, provider, month] = proof.claim.split('/');
    const reference = `tvc${month.slice(2).replace('-', '')}${hex(await sha256(`${payer}/${provider}`)).slice(0, 8)}-`;
    const ids = await Promise.all(['payout', 'lost withdrawal'].flatMap((kind) =>
      Array.from({ length: 20 }, async (_, i) => hex(await sha256(`${kind} ${reference}${String(i + 1).padStart(2, '0')}`)))));
    check(proof.samples.every((/** @type {Body} */ s) => s.claim === proof.claim), 'sample', 'it belongs to another claim');
    const samples = await Promise.all(proof.samples.map(async (/** @type {Body} */ s) => ({ readings: s.readings, earlier: Number(s.earlier ?? 0), meters: await draw(s) })));
    return { ...signed, ...addUp(proof.claim, leaves.map((/** @type {Body} */ l) => JSON.parse(l.text)), new Set(ids)), samples, unitOf: proof.units };
  };

  /** @param {Verified} r */
  const steps = (r) => {
    const cited = r.settlements.flatMap((s) => (s.readings.list ?? []).map((/** @type {Body} */ reading) => ({ ...reading, s })));
    const struck = new Set(cited.filter((c) => c.reason).map((c) => c.s.meter));
    const oracles = new Set(cited.flatMap((c) => c.s.oracles.filter((/** @type {string} */ _, /** @type {number} */ i) => BigInt(c.accepted) >> BigInt(i) & 1n)));
    const later = cited.filter((c) => !r.samples.some((s) => s.readings[c.s.meter]?.includes(c.identity))).length;
    const ends = [...new Set(r.disputes)].sort().map((end) => `${r.disputes.filter((d) => d === end).length} ${end}`);
    return [
      ['Readings', `The company signed ${new Set(cited.map((c) => c.identity)).size} readings of ${new Set(cited.map((c) => c.s.meter)).size} meters.`],
      ['Sample', r.samples.map((s) => `${s.meters.length} of ${Object.keys(s.readings).length} meters were drawn with two keys, and again by this page. `
        + (s.earlier ? `This was draw ${s.earlier + 1} for the claim, so ask for the earlier ones. ` : '')
        + `Units were struck out on ${s.meters.filter((m) => struck.has(m)).length} of them.`).join(' ') + (r.samples.length && later ? ` ${later} later readings took part in no draw.` : '') || 'None is in this proof.'],
      ['Verdict', `Signed by ${[...oracles].join(' and ')}. Meters with struck units: ${struck.size}.`],
      ['Disputes', ends.length ? `${ends.join(', ')}.` : 'None.'],
    ];
  };

  /**
   * @param {Verified} r
   * @param {{element: Function, facts: Function, sums: Function, units: Function, money: (minor: string) => string, names: Record<string, string>}} tools
   */
  const describe = (r, { element, facts, sums, units, money, names }) => {
    /** @param {string} id */
    const called = (id) => (names[id] ? `${names[id]} (${id})` : id);
    /** @param {string} title @param {unknown[]} content */
    const section = (title, ...content) => element('section', [element('h2', title), ...content]);
    let accepted = 0n;
    const tables = [...r.markets].sort().map(([market, parts]) => {
      const unit = r.unitOf[market] ?? 'units';
      /** @param {bigint} n */
      const quantity = (n) => (unit === 'MWh' ? `${units(String(n * 1000n), 9)} kWh` : `${units(String(n), 9)} ${unit}${unit === 'connection' && n !== STEP ? 's' : ''}`);
      /** @param {string} title @param {Measure} m @param {string} sign */
      const line = (title, m, sign = '') => [title, quantity(m.units), sign + money(String(m.value / STEP))];
      const taken = [...parts].filter(([title, m]) => m.units !== 0n && /^(Struck|Beyond)/.test(title)).sort().reverse();
      const [kept, refunded] = [parts.get('Accepted') ?? { units: 0n, value: 0n }, parts.get('Refunded after a dispute')];
      const claimed = taken.reduce((sum, [, m]) => ({ units: sum.units + m.units, value: sum.value + m.value }), parts.get('Exact') ?? kept);
      const fractions = taken.reduce((rest, [, m]) => rest - m.value / STEP, claimed.value / STEP - kept.value / STEP);
      accepted += kept.value / STEP;
      return section(unit === 'MWh' ? 'Energy' : market[0].toUpperCase() + market.slice(1), sums([
        line('Claimed', claimed), ...taken.map(([title, m]) => (m.units > 0n ? line(title, m, '−') : line('Added from earlier months', { units: -m.units, value: -m.value }, '+'))),
        ...(fractions ? [['Rounding', 'carried between months', (fractions > 0n ? '−' : '+') + money(String(fractions).replace('-', ''))]] : []),
        line('Accepted', kept), ...(refunded ? [line('Refunded after a dispute', refunded, '−')] : []),
      ]));
    });
    const month = new Date(`${r.month}-15`).toLocaleDateString('en-GB', { month: 'long', year: 'numeric' });
    const bank = r.payments.map((p) => `${money(p.amount)} with reference ${p.reference ?? 'none'}: ${p.state === 'sent' ? 'not confirmed by the bank yet' : p.state}.`);
    const rehearsal = r.settlements.every((s) => s.status === 'rehearsal');
    return {
      title: r.paid ? `${called(r.payer)} paid ${money(String(r.paid))} to ${called(r.provider)}` : `${money(String(accepted))} accepted for ${called(r.provider)}, ${rehearsal ? 'in a rehearsal' : 'without a recorded payment'}`,
      lead: `For the verified results of ${month}.`,
      parts: [...tables, section('From the meters to the bank', facts([...steps(r), ['Bank', bank.join(' ') || 'No transfer is recorded for this claim.']])),
        section('What this does not prove', element('ul', [
          'That the meters exist and show these values. The verifier vouches for that.',
          'That the money arrived. The admins have recorded the answer of the bank.',
          'That the claim has no further rows, that no money went another way, or that nothing happened after this page was made.',
          'Whose keys drew the sample, and the signature of each reading. The program below checks these too.',
        ].map((text) => element('li', text))))],
    };
  };
  return { verify, describe };
};
Object.assign(globalThis, { claimProof });
