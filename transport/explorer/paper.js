// showReceipt fills a sheet with a receipt, or says why it is not genuine. Every word comes from the leaf that
// the committee signed; only the symbol of the money and its digits, the unit and the names beside ids come from outside.
const showReceipt = (() => {
  'use strict';
  const element = (name, content, className) => {
    const e = document.createElement(name);
    if (className) e.className = className;
    e.append(...[content ?? []].flat());
    return e;
  };
  const group = (digits) => digits.replace(/\B(?=(\d{3})+(?!\d))/g, ',');
  const point = (digits, decimals) => {
    if (!decimals) return group(digits);
    const padded = digits.padStart(decimals + 1, '0');
    return `${group(padded.slice(0, -decimals))}.${padded.slice(-decimals)}`;
  };
  const units = (digits, decimals) => point(digits, decimals).replace(/(\.\d*?)0+$/, '$1').replace(/\.$/, '');
  // quantity writes register units, and beside MWh the kWh.
  const quantity = (digits, decimals, unit) => `${units(digits, decimals)} ${unit ?? 'units'}${unit === 'MWh' ? ` (${units(String(BigInt(digits) * 1000n), decimals)} kWh)` : ''}`;
  const unitPrice = (digits, money, known) => `${money(digits)} ${known.unit ? `per ${known.unit}` : 'each'}`;
  const words = (name) => name.replaceAll('_', ' ');
  const local = new Intl.DateTimeFormat('en-GB', { dateStyle: 'long', timeStyle: 'short' });
  const time = (ms) => `${local.format(Number(ms))} (${new Date(Number(ms)).toISOString().slice(0, 16).replace('T', ' ')} UTC)`;

  // tally draws the signatures as strokes. The slash says that they are enough.
  const tally = (signed, all) => {
    const svg = (name, attributes) => {
      const e = document.createElementNS('http://www.w3.org/2000/svg', name);
      for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, value);
      return e;
    };
    const width = 18 * (all + 1);
    const picture = svg('svg', { class: 'tally', role: 'img', 'aria-label': `${signed} of ${all} signatures are right`, width, height: 48 });
    for (let i = 1; i <= all; i += 1) picture.append(svg('path', { d: `M${18 * i} 6V42`, ...(i > signed && { class: 'off' }) }));
    if (signed) picture.append(svg('path', { d: `M6 36L${width - 6} 12` }));
    return picture;
  };

  const facts = (rows) => element('dl', rows.flatMap(([name, value]) => [element('dt', name[0].toUpperCase() + name.slice(1)), element('dd', value)]), 'facts');

  // sums shows what was paid for what: lines with a name, a second line and an amount. The last one is the sum.
  const sums = (rows) => {
    const lines = rows.map(([name, small, amount]) => {
      const head = element('th', small ? [name, element('small', small)] : name);
      head.scope = 'row';
      return element('tr', [head, element('td', amount, 'n k')]);
    });
    return element('table', [element('tbody', lines.slice(0, -1)), element('tfoot', lines.at(-1))]);
  };

  // known has the unit and the names of those whom the receipt concerns. The nodes did not sign them, so the
  // signed id stands beside each name.
  const settlement = (b, money, known, called) => ({
    title: { held: `${money(b.net)} to ${called(b.provider)}`, receivable: `${called(b.payer)} owes ${called(b.provider)} ${money(b.net)}` }[b.status] ?? 'A rehearsal: no money moved',
    lead: `For ${quantity(b.delta, b.decimals, known.unit)} from meter ${b.meter}.`,
    parts: [
      element('section', [element('h2', 'What was paid for what'), sums([
        [quantity(b.delta, b.decimals, known.unit), `at ${unitPrice(b.unit_price, money, known)}${known.mean ? ' on average' : ''}`, money(b.gross)],
        ['Fee of the committee', `${b.fee_bps / 100} %`, `−${money(b.fee)}`],
        [`For ${called(b.provider)}`, '', money(b.net)],
      ])]),
      element('section', [element('h2', 'Details'), facts([
        ['Paid by', called(b.payer)], ['Market', b.market], ['Recorded', time(b.at)],
        ['Counted from', `${units(b.from_register, b.decimals)} ${known.unit ?? ''}, ${time(b.from_measured_at)}`],
        ['Counted up to', `${units(b.to_register, b.decimals)} ${known.unit ?? ''}, ${time(b.to_measured_at)}`],
        ['Confirmed by', b.oracles.join(', ')],
      ]), ...(known.unit ? [element('p', `The nodes signed all numbers and the ids in brackets. The names${known.mean ? ', the unit and “on average”' : ' and the unit'} are from the page on which this receipt was saved.`, 'soft then')] : [])]),
    ],
  });

  // notices have a title and a sentence for each event. f has the facts as people read them.
  const notices = {
    cut: (f) => [`An agreement cut settlement ${f.settlement}`, `Of meter ${f.meter}, ${f.outside} lie outside its dates, and ${f.waiting} wait for room below its ceiling.`],
    prices: (f) => [`Prices of market ${f.market}`, `They hold from ${f.from} on.`],
    gap: (f) => [`Meter ${f.meter} has a gap`, `Its ${f.units} get the lowest price of that time, ${f.unit_price}. On average it was ${f.mean}.`],
    waiting: (f) => [`A decision of the admins waits: ${words(f.command)}`, `Any admin can stop it until height ${f.waits_until}.`],
    vetoed: (f) => [`A decision of the admins was stopped: ${words(f.command)}`, `${f.by} gave the reason: ${f.reason}`],
    replaced: (f) => [`A decision of the admins was replaced: ${words(f.command)}`, 'It has no effect.'],
    lapsed: (f) => [`A decision of the admins lapsed: ${words(f.command)}`, 'It has no effect.'],
    executed: (f) => [`A decision of the admins took effect: ${words(f.command)}`, 'Its delay had passed.'],
    owed: (f) => [
      `${f.account} owes ${f.amount}`,
      f.dispute ? `The admins corrected meter ${f.meter}, so the money is due to ${f.payer}.` : `The money is gone from the bank, with reference ${f.reference}.`,
    ],
    dropped: (f) => [`${f.account} no longer owes ${f.amount}`, `The admins deleted the debt with reference ${f.reference}.`],
    taken: (f) => [`${f.by} took a transfer to the bank`, `It has the reference ${f.reference}, and is in ${f.document}.`],
    line: (f) => [`A ${f.credit === 'true' ? 'credit' : 'debit'} of ${f.amount} is ${f.state}`, `The bank booked it on ${f.day}, in the account ${f.bank_account}.`],
  };

  // The steps of a correction, whose receipts are those of a dispute.
  const corrections = {
    open: (b, amount) => `${b.provider} owes ${amount} back to ${b.payer}`,
    upheld: (b, amount) => `${b.provider} paid ${amount} back to ${b.payer}`,
    dismissed: (b, amount) => `The admins dropped a correction of ${amount}`,
  };
  const correction = (b, money) => [corrections[b.status]?.(b, money(b.gross)), `A correction of meter ${b.meter} in settlement ${b.settlement} of market ${b.market}.`];

  // Other kinds: a title, a sentence, and all facts of the receipt.
  const others = {
    release: (b, money) => [`${b.provider} can withdraw ${money(b.net)}`, `Nobody can dispute settlement ${b.settlement} of market ${b.market} any more.`],
    disbursement: (b, money) => [`${money(b.amount)} for “${b.title}”`, `A payment to ${b.destination}. With this step it became: ${words(b.status)}.`],
    withdrawal: (b, money) => [`${money(b.amount)} to ${b.payee}`, `From ${b.account}. With this step the transfer became: ${words(b.state)}.`],
    reading: (b) => [`A reading of ${b.meter}: ${words(b.status)}`, b.reason ? `Reason: ${words(b.reason)}.` : ''],
    dispute: (b, money) => (b.opener === 'a correction' ? correction(b, money) : undefined),
    threshold: (b) => [`Decision of the admins: ${words(b.command)}`, `Signed by ${b.signers.join(' and ')}.`],
    notice: (b, _, stated) => notices[b.event]?.(Object.fromEntries(stated)),
  };
  const amounts = new Set(['net', 'gross', 'fee', 'amount', 'refund', 'fine', 'bond', 'imposed', 'paid', 'owed', 'used', 'ceiling', 'corrected', 'opening', 'closing']);
  const internal = new Set(['kind', 'salt', 'entry', 'height', 'treasury_height', 'step', 'asset', 'facts']);
  const readable = (name, value, money) => {
    if (amounts.has(name)) return money(value);
    if (name === 'at' || name.endsWith('_at')) return time(value);
    return typeof value === 'object' ? JSON.stringify(value) : words(String(value));
  };
  // countedFacts are the facts of notices that are register units.
  const countedFacts = new Set(['cut outside', 'cut waiting', 'cut lost', 'gap units']);
  // seriesFacts write the times and prices of a price series. Such a fact can be a list.
  const seriesFacts = { from: time, until: time, priced_until: time, unit_prices: unitPrice, unit_price: unitPrice, mean: unitPrice, highest: unitPrice };
  // statedIn returns the facts of a decision or a notice as people read them.
  const statedIn = (b, money, known) => (b.facts ?? []).map(({ name, value }) => {
    if (name === 'line') {
      const [market, from, until, price] = value.split(' ');
      return [name, `${market} at ${price === 'market' ? "the market's price" : `${money(price)} per unit`}, from ${time(from)}${until === '0' ? '' : ` until ${time(until)}`}`];
    }
    const shown = Object.hasOwn(seriesFacts, name) && seriesFacts[name];
    if (shown && (['prices', 'gap'].includes(b.event) || b.command === 'set_prices')) return [name, value.split(' ').filter(Boolean).map((n) => shown(n, money, known)).join('; ')];
    if (countedFacts.has(`${b.event} ${name}`)) return [name, quantity(value, Number(b.facts.find((f) => f.name === 'decimals').value), known.unit)];
    const [, sign, digits] = /^(-?)(\d+)$/.exec(value) ?? [];
    const isReference = b.event === 'line' && name === 'paid';
    return [name, digits && amounts.has(name) && !isReference ? sign + money(digits) : value];
  });
  const describe = (r, money, known) => {
    const called = (id) => (known.names?.[id] ? `${known.names[id]} (${id})` : id);
    if (!r.body) return { title: `Entry ${r.leaf} of the journal`, lead: 'It is a command or the header of a log entry, and no receipt.', parts: [] };
    if (r.body.kind === 'settlement') return settlement(r.body, money, known, called);
    const stated = statedIn(r.body, money, known);
    const [title, lead] = others[r.body.kind]?.(r.body, money, stated) ?? [`Receipt ${r.leaf}: ${words(r.body.kind)}`, ''];
    const rows = Object.entries(r.body).filter(([name, value]) => !internal.has(name) && value !== null).map(([name, value]) => [words(name), readable(name, value, money)]);
    for (const [name, value] of stated) rows.push([words(name), value]);
    return { title, lead, parts: [element('section', [element('h2', 'What it states'), facts(rows)])] };
  };

  // groups are the digits that people compare once. They stand for the keys of the committee, and for how its
  // money is written: whoever changes the decimals in this file changes them too.
  const groups = async (policy, { symbol, decimals }) => {
    const sum = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(`${policy}money ${symbol} ${decimals}\n`));
    return [...new Uint8Array(sum, 0, 8)].map((b) => b.toString(16).padStart(2, '0')).join('').match(/.{4}/g).join(' ');
  };

  const verdict = (picture, title, text, mood = '') => element('div', [picture, element('div', [element('h2', title), element('p', text)])], `proof ${mood}`.trim());

  return async (sheet, file, policies, asset, known = {}) => {
    const money = (minor) => `${point(minor, asset.decimals)} ${asset.symbol}`;
    try {
      const isClaim = file.startsWith('{');
      const r = await (isClaim ? claimProof(verifyReceipt).verify : verifyReceipt)(file, policies);
      const { title, lead, parts } = isClaim ? claimProof(verifyReceipt).describe(r, { element, facts, sums, money, names: known.names ?? {} }) : describe(r, money, known);
      const nodes = r.cosigners.filter((name) => r.nodes.includes(name));
      const outside = r.cosigners.filter((name) => !nodes.includes(name)).map((name) => name.replace(/^witness:/, ''));
      const witnessed = outside.length > 0 ? ` Witnessed outside the committee by ${outside.join(', ')}.` : '';
      const signed = `Signed by ${nodes.join(', ')}. ${r.needed} of ${r.nodes.length} are enough.${witnessed}`;
      const { heading, text, isComplete } = r.completeness ?? { heading: 'Verified: this receipt is genuine.', text: '', isComplete: true };
      sheet.replaceChildren(
        element('h1', title), element('p', lead, 'lead'),
        verdict(tally(nodes.length, r.nodes.length), heading, `${signed} ${text}`.trim(), isComplete ? '' : 'open'),
        ...parts);
      return groups(r.policy, asset);
    } catch (error) {
      sheet.replaceChildren(
        element('h1', 'Do not trust this receipt.'),
        element('p', 'Somebody changed it after it was signed, or it belongs to another committee. So its figures are not shown.', 'lead'),
        verdict(tally(0, 3), 'The proof is not valid.', `Reason: ${error.message}.`, 'bad'),
        element('section', [element('h2', 'What you can do'), element('p', 'Ask the sender for the original file. Or ask the committee for the same receipt: everybody who may see it gets the same one.')]));
      return null;
    }
  };
})();
