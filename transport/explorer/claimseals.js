// claimSeals checks that no receipt is missing in the proof of a claim, as seals.go and gaps.go of package claimproof do.
/** @param {any} verifyReceipt the function of verify.js, with its helpers */
const claimSeals = (verifyReceipt) => {
  'use strict';

  /** @typedef {Record<string, any>} Body */
  /** @typedef {{at: number, count: string, leaves: string, units: string, key: string, signature: string}} Seal */
  /** @typedef {{upTo: number, by: string[]} | {notShown: string}} Sealed */

  const { sha256, hex, signedBy, check, verifyCheckpoint } = verifyReceipt;
  const TYPE = 'text/vnd.tallyvault.claim-seal.v1';
  const MAX_SEALS = 32;
  const SHOWN_METERS = 20;
  /** @param {string} digits */
  const bytes = (digits) => Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));

  /** @param {Seal} seal @param {string} checkpoint its three lines @param {string} claim @returns {Promise<boolean>} */
  const isSigned = (seal, checkpoint, claim) => {
    const text = `${checkpoint}${seal.at}\n${claim}\n${seal.count}\n${seal.leaves}\n${seal.units}`;
    const encoder = new TextEncoder();
    return signedBy(bytes(seal.key), encoder.encode(`DSSEv1 ${TYPE.length} ${TYPE} ${encoder.encode(text).length} ${text}`), bytes(seal.signature));
  };

  /** @param {Body} proof @param {Seal} seal */
  const hasUnits = (proof, seal) => {
    const sealed = seal.units.split('\n').slice(0, -1).map((line) => line.split(/ (.*)/s));
    return sealed.length === Object.keys(proof.units).length && sealed.every(([market, unit]) => proof.units[market] === unit);
  };

  /** @param {Body} proof @param {number[]} leaves ascending @param {unknown} policies @returns {Promise<Sealed>} */
  const verify = async (proof, leaves, policies) => {
    /** @type {Seal[]} */
    const seals = proof.seals ?? [];
    if (seals.length === 0) return { notShown: 'It has no seals' };
    check(seals.length <= MAX_SEALS, 'seal', 'it has more than a committee has nodes');
    const { note, policy } = await verifyCheckpoint(proof.checkpoint ?? '', policies);
    const sum = hex(await sha256(leaves.map((leaf) => `${leaf}\n`).join('')));
    for (const seal of seals) {
      check(Number.isInteger(seal.at) && await isSigned(seal, note.body, proof.claim), 'seal', 'it was changed, or is of another claim or checkpoint');
      check(seal.at === seals[0].at, 'seal', 'two of them state different times');
      check(Number(seal.count) === leaves.length, 'seal', `the nodes sealed ${seal.count} receipts, and the proof has ${leaves.length}`);
      check(seal.leaves === sum, 'seal', 'the nodes sealed other receipts than the proof has');
      check(hasUnits(proof, seal), 'seal', 'somebody changed a unit');
    }
    const committee = policy.groups.get('committee');
    if (!committee) return { notShown: 'The policy names no committee' };
    /** @param {Body} witness */
    const hasSealed = (witness) => committee.members.includes(witness.node) && seals.some((seal) => seal.key === hex(witness.key));
    const by = policy.witnesses.filter(hasSealed).map((/** @type {Body} */ witness) => witness.node);
    if (by.length < committee.needed) return { notShown: `It has ${by.length} of the ${committee.needed} seals that it needs` };
    return { upTo: seals[0].at, by };
  };

  /** @param {Body} proof @returns {Body[]} the readings in its commands and texts */
  const readingsOf = (proof) => {
    /** @param {Body} command */
    const payloadOf = (command) => JSON.parse(atob(command.signed.payload));
    return [
      ...(proof.commands ?? []).map(payloadOf).flatMap((/** @type {Body} */ payload) => payload.readings ?? [payload]),
      ...(proof.readings ?? []).map((/** @type {Body} */ reading) => JSON.parse(reading.text)),
    ];
  };

  /** @param {Body} proof @param {Body[]} settlements of its claim @param {Body[]} receipts @returns {string[]} a clause for each kind */
  const gaps = (proof, settlements, receipts) => {
    const { monthOf } = /** @type {any} */ (globalThis).claimUnits();
    const meters = new Set([
      ...proof.samples.flatMap((/** @type {Body} */ sample) => Object.keys(sample.readings)),
      ...readingsOf(proof).filter((reading) => proof.claim.endsWith(monthOf(reading.measured_at))).map((reading) => reading.meter),
    ]);
    for (const s of settlements) meters.delete(s.meter);
    const clauses = [];
    if (meters.size > 0) {
      const others = meters.size > SHOWN_METERS ? ` and ${meters.size - SHOWN_METERS} more` : '';
      clauses.push(`no settlement for ${[...meters].sort().slice(0, SHOWN_METERS).join(', ')}${others}`);
    }
    if (!receipts.some((b) => b.command === 'set_agreement')) clauses.push('no agreement');
    return clauses;
  };

  /** @param {Sealed} sealed @param {string[]} clauses of gaps @returns {{heading: string, text: string, isComplete: boolean}} */
  const describe = (sealed, clauses) => {
    const missing = clauses.join('; ');
    if ('notShown' in sealed) {
      return {
        isComplete: false,
        heading: 'Genuine receipts, but completeness not shown.',
        text: `${sealed.notShown}, so somebody may have taken receipts out, or changed a unit.${missing && ` It is incomplete: it has ${missing}.`} Ask for a sealed proof.`,
      };
    }
    const time = new Date(sealed.upTo).toISOString().slice(0, 19).replace('T', ' ');
    const open = missing && ` Rows that were open or returned then are in no figure: there is ${missing}.`;
    return {
      isComplete: true,
      heading: `Verified: this proof is genuine, and has all decisions up to ${time} UTC.`,
      text: `Sealed by ${sealed.by.join(', ')}.${open}`,
    };
  };
  return { verify, gaps, describe };
};
Object.assign(globalThis, { claimSeals });
