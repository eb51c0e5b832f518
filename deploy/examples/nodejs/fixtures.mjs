// The vectors and the stand-in for a cluster, which all tests share.

import fs from "node:fs";
import path from "node:path";

import * as tv from "./tallyvault.mjs";

export const here = path.dirname(new URL(import.meta.url).pathname);
export const file = (name) => fs.readFileSync(path.join(here, "..", "vectors", name));
export const vectors = (name) => JSON.parse(file(name));

export const keys = new Map(vectors("keys.json").good.map((k) => [k.name, new tv.Key(Buffer.from(k.seed, "hex"))]));
export const people = new Map(["ann", "ben", "olga", "omar", "sunny", "windy", "city"].map((name) => [keys.get(name).id, keys.get(name).public]));
export const genesis = new tv.Genesis(file("genesis.json"));
export const sunny = keys.get("sunny");

/** Replaces the cluster: checks lane, nonce, time and limits of readings as the real one does. */
export class Cluster {
  nowMs = 1_764_000_000_000;
  outcomes = new Map();
  lanes = new Map();
  readings = [];
  room = Infinity;
  pricedUntil = Infinity;
  unpriced = 0; // readings refused for that
  fails = [];
  reachable = true;
  unregistered = new Set(); // meters
  together = 0; // commands with many readings
  intervalMs = 0; // between two readings of a meter
  freeAt = new Map();
  limited = 0;
  current = tv.FIRST_ERA; // of the cluster
  era = tv.FIRST_ERA; // that its client knows
  recoveries = []; // that its client knows
  kept = 0; // leaves, by the current era

  /** Begins a new era with the first commands. Each is one leaf, and must have one accepted reading. */
  recover(kept) {
    Object.assign(this, { current: "1-" + "5".repeat(64), kept, outcomes: new Map([...this.outcomes].slice(0, kept)), readings: this.readings.slice(0, kept) });
  }

  async history() {
    await this.follows(this.current);
  }

  close() {}

  async follows(era) {
    this.era = era;
    this.recoveries = era === tv.FIRST_ERA ? [] : [[era, this.kept]];
    return true;
  }

  async confirmsTime(statedMs) {
    return statedMs === this.nowMs;
  }

  async lastNonces() {
    if (!this.reachable) throw new tv.Unavailable("cut off");
    return new Map(this.lanes);
  }

  async outcome(command) {
    return this.outcomes.get(command) ?? null;
  }

  async get(target) {
    const number = target.split("/").at(-1);
    return { number, ...this.readings[Number(number) - 1] };
  }

  async postBatch(envelopes) {
    if (!this.reachable) throw new tv.Unavailable("cut off");
    const lines = envelopes.map((e, i) => ({ line: i + 1, ...this.apply(e) }));
    if (this.fails.length) throw this.fails.pop();
    return lines;
  }

  apply(text) {
    const r = tv.parseReading(text, people);
    const envelope = tv.Envelope.parse(text);
    const id = envelope.identity;
    if (this.outcomes.has(id)) return { outcome: this.outcomes.get(id) };
    const last = BigInt(this.lanes.get(r.lane) ?? 0);
    if (r.era !== this.current) return { problem: this.refusal("WrongEra", { era: this.current }) };
    if (this.nowMs > r.expires_at) return { problem: this.refusal("Expired", { now: this.nowMs }) };
    if (this.unregistered.has(r.lane.slice(2))) return { problem: this.refusal("MeterMismatch", { reason: "not_own_meter" }) };
    if (r.nonce <= last) return { problem: this.refusal("NonceReplay", { last_nonce: last }) };
    const wait = (this.freeAt.get(r.lane) ?? 0) - performance.now();
    if (wait > 0) {
      this.limited++;
      return { problem: this.refusal("RateLimited", { method: "submit_reading", retry_after_s: wait / 1000 }) };
    }
    this.freeAt.set(r.lane, performance.now() + this.intervalMs);
    this.lanes.set(r.lane, Number(r.nonce));
    let outcome;
    if (Math.abs(r.issued_at - this.nowMs) > 300_000) {
      outcome = { id, accepted: false, ...this.refusal("TimestampSkew", { now: this.nowMs, skew_ms: 300_000 }) };
    } else if (r.readings) {
      this.together++;
      const result = { first: `energy/${this.readings.length + 1}` };
      const refused = tv.readingIdentities(envelope).flatMap((own, position) => {
        const refusal = this.add(r.readings[position], own);
        return refusal ? [{ code: refusal.code, reason: refusal.fields.limit ?? "why", cause: "because", recovery: "do", positions: [position] }] : [];
      });
      outcome = { id, accepted: true, refused, ...(refused.length < r.readings.length && { result }) };
    } else {
      const refusal = this.add(r, id);
      outcome = { id, accepted: !refusal, ...(refusal ?? { result: { number: String(this.readings.length) } }) };
    }
    outcome.leaf = String(this.outcomes.size);
    this.outcomes.set(id, outcome);
    return { outcome };
  }

  add(r, identity) {
    const refusal = this.rule(r);
    if (!refusal) this.readings.push({ meter: r.meter, measured_at: r.measured_at, register: String(r.register), identity });
    return refusal;
  }

  rule(r) {
    if (this.unregistered.has(r.meter)) return this.refusal("MeterMismatch", { reason: "not_own_meter" });
    const times = { now: this.nowMs, skew_ms: 300_000 };
    if (r.measured_at > this.nowMs + 300_000) return this.refusal("TimestampSkew", { ...times, measured_at: r.measured_at });
    const twin = this.readings.findIndex((known) => known.meter === r.meter && known.measured_at === r.measured_at);
    if (twin >= 0) return this.refusal("SettlementConflict", { reason: "duplicate", number: twin + 1 });
    if (this.readings.length >= this.room) return this.refusal("LimitExceeded", { limit: "pending_per_meter" });
    if (r.measured_at > this.pricedUntil) {
      this.unpriced++;
      return this.refusal("LimitExceeded", { limit: "priced_until", max: this.pricedUntil });
    }
    return null;
  }

  refusal(code, fields) {
    return { code, cause: "because", recovery: "do", fields: Object.fromEntries(Object.entries(fields).map(([n, v]) => [n, String(v)])) };
  }
}
