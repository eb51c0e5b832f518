// claimUnits divides the units of claims into parts, as the files add.go and waiting.go of package claim do.
// Its function add takes receipts in the order of their leaves. They can be of several months of one agreement.
const claimUnits = () => {
  'use strict';

  /** @typedef {Record<string, any>} Body */
  /** @typedef {{units: bigint, value: bigint}} Measure both in 10^-9 of a unit and of a minor unit */
  /** @typedef {{month: string, market: string, decimals: number, price: bigint}} Terms */
  /** @typedef {Terms & {place: number, struck: string, contested: boolean}} Settlement */
  /** @typedef {Terms & {count: bigint}} Lot waiting register units; without month and price if their settlement is unknown */
  /** @typedef {{lots: Lot[], unshown: Lot[], struck: bigint, reading: string, doubtful: boolean, rebase: number}} Waiting */
  /** @typedef {{title: string, sign: string, units?: bigint, amount: bigint}} Line */

  const STEP = 10n ** 9n;
  const STRUCK = 'Struck out: ';
  /** @type {Map<string, Map<string, Measure>>} parts by month and market */
  const sums = new Map();
  /** @type {Map<string, Settlement>} */
  const settlements = new Map();
  /** @type {Map<string, Waiting>} */
  const meters = new Map();
  let place = 0;

  /** @param {bigint} a @param {bigint} b */
  const least = (a, b) => (a < b ? a : b);
  /** @param {number} ms of a measurement; midnight closes the month before */
  const monthOf = (ms) => new Date(ms - 1).toISOString().slice(0, 7);

  /** @param {Terms} terms @param {string} part @param {bigint} units @param {bigint} value */
  const addMeasure = (terms, part, units, value) => {
    const key = `${terms.month} ${terms.market}`;
    const parts = sums.get(key) ?? new Map();
    const before = parts.get(part) ?? { units: 0n, value: 0n };
    parts.set(part, { units: before.units + units, value: before.value + value });
    sums.set(key, parts);
  };
  /** @param {Terms} terms @param {bigint} count register units */
  const steps = (terms, count) => count * 10n ** BigInt(9 - terms.decimals);
  /** @param {Terms} terms @param {string} part @param {bigint} count */
  const addPriced = (terms, part, count) => addMeasure(terms, part, steps(terms, count), steps(terms, count) * terms.price);
  /** @param {Terms} terms @param {string} part @param {bigint} count @param {bigint} amount as a receipt states it */
  const addExact = (terms, part, count, amount) => addMeasure(terms, part, steps(terms, count), amount * STEP);

  /** @param {string} meter */
  const waitingOf = (meter) => {
    const waiting = meters.get(meter) ?? { lots: [], unshown: [], struck: 0n, reading: '', doubtful: false, rebase: 0 };
    meters.set(meter, waiting);
    return waiting;
  };
  /** @param {Lot[]} lots */
  const countOf = (lots) => lots.reduce((sum, lot) => sum + lot.count, 0n);
  /** @param {Lot[]} lots @param {bigint} count @returns {[Lot[], Lot[]]} the oldest units, and the others */
  const split = (lots, count) => {
    /** @type {Lot[]} */
    const oldest = [];
    /** @type {Lot[]} */
    const others = [];
    let left = count;
    for (const lot of lots) {
      const taken = least(lot.count, left);
      left -= taken;
      if (taken > 0n) oldest.push({ ...lot, count: taken });
      if (taken < lot.count) others.push({ ...lot, count: lot.count - taken });
    }
    return [oldest, others];
  };
  /** @param {Waiting} waiting */
  const struckLots = (waiting) => least(waiting.struck, countOf(waiting.unshown));

  /** @param {Lot[]} lots */
  const forfeit = (lots) => {
    for (const lot of lots) {
      addPriced(lot, 'cut', -lot.count);
      addPriced(lot, 'forfeited', lot.count);
    }
  };
  /** @param {Waiting} waiting */
  const forfeitUnshown = (waiting) => {
    forfeit(split(waiting.unshown, countOf(waiting.unshown) - struckLots(waiting))[0]);
    waiting.unshown = [];
    waiting.struck = 0n;
  };
  /** @param {Waiting} waiting @param {boolean} doubtful */
  const forfeitAll = (waiting, doubtful) => {
    forfeitUnshown(waiting);
    forfeit(waiting.lots);
    waiting.lots = [];
    waiting.doubtful = doubtful;
  };

  /** @param {Waiting} waiting @param {Settlement} s @param {Body} b the first settlement of a reading */
  const beginReading = (waiting, s, b) => {
    forfeitUnshown(waiting);
    waiting.unshown = waiting.lots;
    waiting.lots = [];
    waiting.doubtful = false;
    const isCheaper = (/** @type {Lot} */ lot) => lot.price > 0n && lot.price < s.price;
    if (s.price === 0n || b.status === 'rehearsal' || waiting.unshown.some(isCheaper)) return;
    const [credited, others] = split(waiting.unshown, BigInt(b.delta));
    waiting.unshown = others;
    for (const lot of credited) {
      const first = { ...s, price: lot.price || s.price };
      if (lot.month === s.month) addPriced(first, 'cut', -lot.count);
      else addPriced(first, 'added', lot.count);
      addMeasure(s, 'repriced', 0n, steps(s, lot.count) * (first.price - s.price));
    }
  };

  /** @param {Settlement} s @param {Body} b */
  const addVerdict = (s, b) => {
    const waiting = waitingOf(b.meter);
    const reading = String(b.readings.list[0].number);
    if (reading !== waiting.reading) beginReading(waiting, s, b);
    waiting.reading = reading;
    const struck = BigInt(b.excluded_after ?? 0) - BigInt(b.excluded_before ?? 0);
    if (struck <= 0n) return; // a repaired house is claimed again
    addPriced(s, s.struck, struck);
    waiting.struck = struck;
    addPriced(s, 'added', struckLots(waiting));
  };

  /** @param {Body} b */
  const addSettlement = (b) => {
    const key = `${b.market}/${b.settlement}`;
    if (settlements.has(key)) return; // the second receipt only brings the payer's money
    const reason = b.readings.list?.findLast((/** @type {Body} */ r) => r.reason)?.reason ?? '';
    const s = {
      month: monthOf(b.to_measured_at), market: b.market, decimals: Number(b.decimals), price: BigInt(b.unit_price),
      place, struck: STRUCK + reason.replaceAll('_', ' '), contested: false,
    };
    settlements.set(key, s);
    const delta = BigInt(b.delta);
    addExact(s, s.price > 0n ? 'accepted' : 'cut', delta, BigInt(b.gross));
    addMeasure(s, 'fractions', 0n, steps(s, delta) * s.price - BigInt(b.gross) * STEP);
    if (b.restores) addPriced(s, settlements.get(`${b.market}/${b.restores}`)?.struck ?? STRUCK, -delta);
    else if (b.readings.list) addVerdict(s, b);
  };

  /** @param {Waiting} waiting @param {Settlement} s @param {bigint} count @returns {bigint} the older units among them */
  const restate = (waiting, s, count) => {
    const struck = struckLots(waiting);
    [waiting.lots, waiting.unshown] = split(waiting.unshown, count);
    addPriced(s, 'added', struckLots(waiting) - struck);
    return countOf(waiting.lots);
  };

  /** @param {Record<string, string>} fact */
  const addCut = (fact) => {
    const s = settlements.get(fact.settlement);
    const lost = BigInt(fact.lost ?? 0);
    let count = BigInt(fact.waiting);
    if (s) {
      addPriced(s, 'cut', BigInt(fact.outside));
      addPriced(s, 'forfeited', lost);
      if (s.contested) addPriced(s, s.struck, -count - lost);
    }
    if (count === 0n) return;
    const waiting = waitingOf(fact.meter);
    const terms = s ?? { month: '', market: '', decimals: Number(fact.decimals), price: 0n };
    if (waiting.doubtful) {
      addPriced(terms, 'forfeited', count);
      return;
    }
    if (s && !s.contested) count -= restate(waiting, s, count);
    addPriced(terms, 'cut', count);
    if (count > 0n) waiting.lots.push({ ...terms, count });
  };

  /** @param {Body} b */
  const addDispute = (b) => {
    const s = settlements.get(`${b.market}/${b.settlement}`);
    const waiting = waitingOf(b.meter);
    const isBeforeRebase = s !== undefined && s.place < waiting.rebase;
    if (b.status === 'upheld' && b.reason === 'false_reading' && !isBeforeRebase) forfeitAll(waiting, true);
    if (!s) return;
    if (b.opener === 'a correction') {
      if (b.status === 'open') addExact(s, 'corrected', BigInt(b.units), BigInt(b.gross));
      if (b.status === 'dismissed') addExact(s, 'corrected', -BigInt(b.units), -BigInt(b.gross));
    } else if (b.status === 'upheld' && b.reason === 'excluded') {
      s.contested = true;
    } else if (b.status === 'upheld') {
      addExact(s, 'refunded', BigInt(b.upheld), BigInt(b.refund ?? 0));
    }
  };

  /** @param {Body} b */
  const add = (b) => {
    place += 1;
    const fact = Object.fromEntries((b.facts ?? []).map((/** @type {Body} */ f) => [f.name, f.value]));
    if (b.kind === 'settlement') addSettlement(b);
    if (b.kind === 'dispute') addDispute(b);
    if (b.kind === 'notice' && b.event === 'cut') addCut(fact);
    if (b.kind === 'threshold' && b.command === 'rebase_meter') {
      forfeitAll(waitingOf(fact.meter), false);
      waitingOf(fact.meter).rebase = place;
    }
  };

  /** @param {Map<string, Measure>} parts @returns {{lines: Line[], claimedUnits: bigint, accepted: bigint, corrected: bigint}} */
  const table = (parts) => {
    /** @param {string} name */
    const part = (name) => parts.get(name) ?? { units: 0n, value: 0n };
    /** @param {string} title @param {string} sign @param {string} name */
    const line = (title, sign, name) => ({ title, sign, units: part(name).units, amount: part(name).value / STEP, value: part(name).value });
    /** @param {Line} l */
    const isShown = (l) => Boolean(l.units || l.amount);
    const accepted = line('Accepted', '', 'accepted');
    const apart = [
      ...[...parts.keys()].filter((name) => name.startsWith(STRUCK)).sort().map((name) => line(name, '−', name)),
      line('Beyond the agreement', '−', 'cut'),
      line('Forfeited above the ceiling', '−', 'forfeited'),
      line('Added from earlier months', '+', 'added'),
      { ...line('Lost to the lowest price', '−', 'repriced'), units: undefined },
    ];
    const claimed = { units: accepted.units, value: accepted.value + part('fractions').value };
    let shown = accepted.amount;
    for (const l of apart) {
      const factor = l.sign === '+' ? -1n : 1n;
      claimed.units += factor * (l.units ?? 0n);
      claimed.value += factor * l.value;
      shown += factor * l.amount;
    }
    const rounding = claimed.value / STEP - shown;
    const fractions = { title: 'Rounding', sign: rounding > 0n ? '−' : '+', amount: rounding > 0n ? rounding : -rounding };
    const takenBack = [line('Refunded after a dispute', '−', 'refunded'), line('Corrected after the release', '−', 'corrected')].filter(isShown);
    const owed = { ...accepted, title: 'Owed' };
    for (const l of takenBack) {
      owed.units -= l.units;
      owed.amount -= l.amount;
    }
    const lines = [
      { title: 'Claimed', sign: '', units: claimed.units, amount: claimed.value / STEP },
      ...[...apart, fractions].filter(isShown), accepted, ...takenBack, ...(takenBack.length ? [owed] : []),
    ];
    return { lines, claimedUnits: claimed.units, accepted: accepted.amount, corrected: part('corrected').value / STEP };
  };

  /** @param {string} month @returns the tables of a claim, in the order of their markets */
  const tables = (month) => [...sums]
    .filter(([key]) => key.startsWith(`${month} `))
    .map(([key, parts]) => ({ market: key.slice(month.length + 1), ...table(parts) }))
    .sort((a, b) => (a.market < b.market ? -1 : 1));

  /** @param {string} month @param {string} market @param {string} reason or '' for all @returns {bigint} the units that are still struck out */
  const struck = (month, market, reason) => [...sums.get(`${month} ${market}`) ?? []]
    .filter(([name]) => name.startsWith(STRUCK + reason.replaceAll('_', ' ')))
    .reduce((all, [, measure]) => all + measure.units, 0n);

  return { add, tables, struck, monthOf };
};
Object.assign(globalThis, { claimUnits });
