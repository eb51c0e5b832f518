// claimProof checks the proof of a claim and describes it. It computes every figure from receipts that the committee
// signed, as package claim does. The signatures of single readings are left to the program.
/** @param {any} verifyReceipt the function of verify.js, with its helpers */
const claimProof = (verifyReceipt) => {
  'use strict';

  /** @typedef {Record<string, any>} Body */
  /** @typedef {{anchor: string, leaves: {leaf: string, text: string}[], hashes: string[]}} Bundle */
  /** @typedef {{title: string, sign: string, units?: bigint, amount: bigint}} Line */
  /** @typedef {{market: string, lines: Line[], accepted: bigint, corrected: bigint}} Table */
  /** @typedef {{body: Body, isMore: boolean}} Receipt a receipt in the member more can be of another month */

  const { sha256, hex, equal, check } = verifyReceipt;
  /** @type {() => {add: (b: Body) => void, tables: (month: string) => Table[], monthOf: (ms: number) => string}} */
  const claimUnits = /** @type {any} */ (globalThis).claimUnits;
  const sampling = /** @type {any} */ (globalThis).claimSamples(verifyReceipt);
  const sealing = /** @type {any} */ (globalThis).claimSeals(verifyReceipt);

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

  /** @param {Body} b @returns {Record<string, string>} */
  const factsOf = (b) => Object.fromEntries((b.facts ?? []).map((/** @type {Body} */ f) => [f.name, f.value]));
  /** @param {string} reference @returns it as the rules compare it */
  const normal = (reference) => reference.trim().split(/ +/).join(' ').toLowerCase();

  /** @param {string} account of the provider @param {Body[]} receipts @param {Set<string>} withdrawals ids of the claim's payments */
  const paymentsIn = (account, receipts, withdrawals) => {
    /** @type {Map<string, Body>} */
    const payments = new Map();
    for (const b of receipts) {
      if (b.kind === 'withdrawal') {
        check(withdrawals.has(b.withdrawal) && b.account === account, 'claim', 'a payment belongs to another one');
        const failed = new Set(payments.get(b.withdrawal)?.failed);
        if (b.state === 'failed') failed.add(b.reference);
        payments.set(b.withdrawal, { ...b, failed });
      } else if (b.command === 'deposit') {
        const fact = factsOf(b);
        const movement = normal(fact.reference).replace(/^(correction of )+/, '');
        const isNamed = (/** @type {Body} */ p) => ['paid', 'returned'].includes(p.state) && movement === `return of ${normal(p.reference)}`;
        const returned = [...payments.values()].find(isNamed);
        check(returned && fact.account === account, 'claim', 'a returned transfer belongs to another one');
        if (returned) returned.state = 'returned';
      }
    }
    return [...payments.values()];
  };

  /** @param {Body} b a release or a step of a dispute @param {string} account @returns {bigint} the money that it releases */
  const releasedBy = (b, account) => {
    if (b.kind === 'release') return b.rehearsal ? 0n : BigInt(b.net);
    const leg = b.legs?.find((/** @type {Body} */ l) => l.from === `${account}/held` && l.to === account);
    return BigInt(leg?.amount ?? 0);
  };

  /** @param {Body} b the newest step of a dispute */
  const endOf = (b) => (b.status === 'upheld' && b.upheld !== b.units ? 'partly upheld' : b.status.replace('agreed', 'open'));

  /** @param {Receipt[]} receipts @returns {bigint} the money of the claim's corrections that the payer has got back */
  const recoveredIn = (receipts) => {
    const corrections = receipts.filter((r) => !r.isMore && r.body.opener === 'a correction').map((r) => r.body);
    const opened = new Set(corrections.filter((b) => b.status === 'open').map((b) => `${b.market}/${b.dispute}`));
    const collected = corrections.filter((b) => b.status === 'upheld' && opened.has(`${b.market}/${b.dispute}`));
    return collected.reduce((sum, b) => sum + BigInt(b.gross), 0n);
  };

  /** @param {string} name of the claim @param {Receipt[]} receipts @param {Set<string>} withdrawals ids of its payments */
  const addUp = (name, receipts, withdrawals) => {
    const [payer, provider, month] = name.split('/');
    const account = `provider/${provider}`;
    const units = claimUnits();
    /** @type {Map<string, Body>} */
    const settlements = new Map();
    /** @type {Map<string, string>} */
    const disputes = new Map();
    let released = 0n;
    for (const { body: b, isMore } of receipts) {
      const key = `${b.market}/${b.settlement}`;
      // A seal does not say in which member a receipt is, so moving it to the further ones must hide nothing.
      const concernsClaim = b.kind === 'release' || b.command === 'set_agreement' || settlements.has(b.kind === 'notice' ? factsOf(b).settlement : key);
      check(!isMore || !concernsClaim, 'claim', 'one of its own receipts is among the further ones');
      check(isMore || b.kind !== 'threshold' || concernsClaim, 'claim', 'a decision belongs to another one');
      if (b.kind === 'settlement') {
        const isOwn = units.monthOf(b.to_measured_at) === month;
        check(b.payer === payer && b.provider === provider && isOwn !== isMore, 'claim', 'a settlement belongs to another one');
        if (isOwn && !settlements.has(key)) settlements.set(key, b);
      } else if (b.kind === 'notice') {
        check(factsOf(b).agreement === `${payer}/${provider}`, 'claim', 'a notice belongs to another one');
      } else if ((b.kind === 'release' || b.kind === 'dispute') && !isMore) {
        check(settlements.has(key), 'claim', 'a receipt lacks its settlement');
        released += releasedBy(b, account);
        if (b.kind === 'dispute' && b.opener !== 'a correction') disputes.set(`${b.market}/${b.dispute}`, endOf(b));
      }
      units.add(b);
    }
    const payments = paymentsIn(account, receipts.map((r) => r.body), withdrawals);
    /** @param {(state: string) => boolean} counts */
    const sum = (counts) => payments.filter((p) => counts(p.state)).reduce((n, p) => n + BigInt(p.amount), 0n);
    const sentOrPaid = sum((state) => state !== 'recalled' && state !== 'returned');
    check(settlements.size > 0 && sentOrPaid <= released, 'claim', 'its receipts do not cover its payments');
    const tables = units.tables(month);
    return {
      payer, provider, month, tables, payments, settlements: [...settlements.values()], disputes: [...disputes.values()],
      paid: sum((state) => state === 'paid'),
      unpaid: tables.reduce((rest, table) => rest - table.corrected, released - sentOrPaid),
    };
  };

  /** @param {Bundle[]} bundles @param {boolean} isMore */
  const leavesOf = (bundles, isMore) => bundles.flatMap((b) => b.leaves.map((l) => ({ leaf: Number(l.leaf), body: JSON.parse(l.text), isMore })));

  /** @typedef {ReturnType<typeof addUp> & {samples: Body[], receipts: Receipt[], unitOf: Record<string, string>, completeness: Body}} Verified */

  /**
   * Only seals confirm the units in a proof. The committee's own page gets those of the genesis with its first policy.
   * @param {Body} proof @param {any} policies @returns {string} a warning for each unit that differs from them
   */
  const otherUnits = (proof, policies) => Object.entries(policies[0].units ?? {})
    .filter(([market, unit]) => (proof.units[market] ?? unit) !== unit)
    .map(([market, unit]) => ` Warning: in the genesis, market ${market} counts in ${unit}. The figures below have another unit.`).join('');

  /** @param {string} file @param {unknown} policies @returns {Promise<Verified>} with the members of its last checkpoint */
  const verify = async (file, policies) => {
    const proof = JSON.parse(file);
    check(proof.format === 'tallyvault claim v1' && proof.bundles.length > 0, 'header', 'this is no proof of a claim of this version');
    let signed;
    for (const bundle of proof.bundles) signed = await verifyBundle(bundle, policies);
    for (const bundle of proof.more ?? []) await verifyBundle(bundle, policies);
    const leaves = [...leavesOf(proof.bundles, false), ...leavesOf(proof.more ?? [], true)].sort((a, b) => a.leaf - b.leaf);
    check(leaves.every((l, i) => i === 0 || l.leaf > leaves[i - 1].leaf), 'index', 'a receipt is there twice');
    const seals = await sealing.verify(proof, leaves.map((l) => l.leaf), policies);
    const [payer, provider, month] = proof.claim.split('/');
    const reference = `tvc${month.slice(2).replace('-', '')}${hex(await sha256(`${payer}/${provider}`)).slice(0, 8)}-`;
    const ids = await Promise.all(['payout', 'lost withdrawal'].flatMap((kind) =>
      Array.from({ length: 20 }, async (_, i) => hex(await sha256(`${kind} ${reference}${String(i + 1).padStart(2, '0')}`)))));
    const samples = await sampling.verify(proof);
    const sums = addUp(proof.claim, leaves, new Set(ids));
    const completeness = sealing.describe(seals, sealing.gaps(proof, sums.settlements, leaves.map((l) => l.body)));
    completeness.text += otherUnits(proof, policies);
    return { ...signed, ...sums, samples, receipts: leaves, unitOf: proof.units, completeness };
  };

  /** @param {Verified} r */
  const steps = (r) => {
    const cited = r.settlements.flatMap((s) => (s.readings.list ?? []).map((/** @type {Body} */ reading) => ({ ...reading, s })));
    const struck = new Set(cited.filter((c) => c.reason).map((c) => c.s.meter));
    const oracles = new Set(cited.flatMap((c) => c.s.oracles.filter((/** @type {string} */ _, /** @type {number} */ i) => BigInt(c.accepted) >> BigInt(i) & 1n)));
    const ends = [...new Set(r.disputes)].sort().map((end) => `${r.disputes.filter((d) => d === end).length} ${end}`);
    return [
      ['Readings', `The company signed ${new Set(cited.map((c) => c.identity)).size} readings of ${new Set(cited.map((c) => c.s.meter)).size} meters.`],
      ...sampling.describe(r).map((/** @type {string} */ text) => ['Sample', text]),
      ['Verdict', `Signed by ${[...oracles].join(' and ')}. Meters with struck units: ${struck.size}.`],
      ['Disputes', ends.length ? `${ends.join(', ')}.` : 'None.'],
    ];
  };

  /** @param {Body} p a payment @param {(minor: string) => string} money */
  const transfer = (p, money) => {
    /** @type {Record<string, string>} */
    const states = { sent: 'not confirmed by the bank yet', returned: 'came back after it was recorded as paid' };
    const earlier = [...p.failed].filter((reference) => reference !== p.reference);
    const failures = earlier.length ? `; failed before as ${earlier.join(', ')}` : '';
    return `${money(p.amount)} with reference ${p.reference ?? 'none'}: ${states[p.state] ?? p.state}${failures}.`;
  };

  /** @param {bigint} unpaid released money, less corrections and payments @param {(minor: string) => string} money */
  const rest = (unpaid, money) => {
    if (unpaid < 0n) return [['Paid above the owed amount', money(String(-unpaid))]];
    return unpaid > 0n ? [['Not paid under this claim', money(String(unpaid))]] : [];
  };

  /**
   * @param {Verified} r
   * @param {{element: Function, facts: Function, sums: Function, money: (minor: string) => string, names: Record<string, string>}} tools
   */
  const describe = (r, { element, facts, sums, money, names }) => {
    /** @param {string} id */
    const called = (id) => (names[id] ? `${names[id]} (${id})` : id);
    /** @param {string} title @param {unknown[]} content */
    const section = (title, ...content) => element('section', [element('h2', title), ...content]);
    const accepted = r.tables.reduce((sum, table) => sum + table.accepted, 0n);
    const tables = r.tables.map(({ market, lines }) => {
      const unit = r.unitOf[market] ?? 'units';
      const rows = lines.map((l) => {
        const note = l.title === 'Rounding' ? 'carried between months' : '';
        return [l.title, l.units === undefined ? note : sampling.quantity(l.units, unit), l.sign + money(String(l.amount))];
      });
      return section(unit === 'MWh' ? 'Energy' : market[0].toUpperCase() + market.slice(1), sums(rows));
    });
    const month = new Date(`${r.month}-15`).toLocaleDateString('en-GB', { month: 'long', year: 'numeric' });
    const bank = r.payments.map((p) => transfer(p, money));
    const recovered = recoveredIn(r.receipts);
    const afterBank = rest(r.unpaid, money);
    if (recovered) afterBank.push(['Recovered after corrections', money(String(recovered))]);
    const rehearsal = r.settlements.every((s) => s.status === 'rehearsal');
    return {
      title: r.paid ? `${called(r.payer)} paid ${money(String(r.paid))} to ${called(r.provider)}` : `${money(String(accepted))} accepted for ${called(r.provider)}, ${rehearsal ? 'in a rehearsal' : 'without a recorded payment'}`,
      lead: `For the verified results of ${month}.`,
      parts: [...tables, section('From the meters to the bank', facts([...steps(r), ['Bank', bank.join(' ') || 'No transfer is recorded for this claim.'], ...afterBank])),
        section('What this does not prove', element('ul', [
          'That the meters exist, show these values, and were visited. The verifier vouches for that.',
          'That the money arrived. The admins have recorded the answer of the bank.',
          r.completeness.isComplete
            ? 'That no row waits for a verdict, that no other sample was drawn, that no money went another way, or that nothing happened after the seals.'
            : 'That the claim has no further rows, that no money went another way, or that nothing happened after this page was made.',
          'Whose keys drew the sample, and the signature of each reading. The command below checks these too.',
        ].map((text) => element('li', text))))],
    };
  };
  return { verify, describe };
};
Object.assign(globalThis, { claimProof });
