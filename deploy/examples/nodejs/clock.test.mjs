// Tests of the end of a clock's correction.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";

import * as tv from "./tallyvault.mjs";

const HOUR = 3_600_000;

describe("a clock that is set", () => {
  let directory = "";
  let wall = 0;
  let monotonic = 0;
  beforeEach(() => {
    directory = fs.mkdtempSync(path.join(os.tmpdir(), "tallyvault-"));
    [wall, monotonic] = [1_764_000_000_000, 50_000];
  });
  afterEach(() => fs.rmSync(directory, { recursive: true }));

  const newClock = () => new tv.Clock(() => wall, () => monotonic);

  /** @template T @param {(outbox: tv.Outbox) => T} use @param {tv.Clock} clock @returns {T} */
  function withOutbox(use, clock = newClock()) {
    const outbox = new tv.Outbox(path.join(directory, "outbox.log"), clock);
    try {
      return use(outbox);
    } finally {
      outbox.close();
    }
  }

  const storedCorrection = () => withOutbox((outbox) => outbox.clock.correctionMs);

  it("ends its correction when the clocks move apart", () => {
    for (const [wallStep, monotonicStep, want] of [[HOUR, HOUR, HOUR], [HOUR + 1000, HOUR, HOUR], [HOUR + 1001, HOUR, 0], [HOUR, 0, 0], [-HOUR, 0, 0]]) {
      const clock = newClock();
      clock.correct(wall + HOUR);
      wall += wallStep;
      monotonic += monotonicStep;
      assert.equal(clock.nowMs(), wall + want, `${wallStep} and ${monotonicStep}`);
      clock.correct(wall + 7);
      assert.equal(clock.correctionMs, 7);
    }
  });

  it("has a monotonic part by default only if it is the machine's", (t) => {
    t.mock.method(Date, "now", () => wall);
    const clocks = [new tv.Clock(), new tv.Clock(() => wall)];
    for (const clock of clocks) clock.correct(wall + HOUR);
    wall += HOUR;
    assert.deepEqual(clocks.map((clock) => clock.correctionMs), [0, HOUR]);
  });

  it("ends a stored correction for every program", () => {
    withOutbox((outbox) => outbox.correctClock(wall - HOUR));
    assert.equal(storedCorrection(), -HOUR);
    wall -= HOUR;
    assert.equal(storedCorrection(), 0);
    const reading = withOutbox((outbox) => outbox.reading(outbox.add({ market: "energy", meter: "roof-1", register: 5 })));
    assert.deepEqual([reading.measuredAt, storedCorrection()], [wall, 0]);
  });

  it("applies a correction that was stored without an origin until a step", () => {
    withOutbox((outbox) => outbox.correctClock(wall + HOUR), new tv.Clock(() => wall));
    withOutbox((outbox) => {
      assert.equal(outbox.clock.correctionMs, HOUR);
      wall += HOUR;
      outbox.add({ market: "energy", meter: "roof-1", register: 5 });
    });
    assert.equal(storedCorrection(), 0);
  });

  it("lets a later correction move only times from after the step", () => withOutbox((outbox) => {
    const right = wall + HOUR;
    outbox.clock.correct(right);
    outbox.add({ market: "energy", meter: "roof-1", register: 5 });
    wall += 3 * HOUR;
    outbox.add({ market: "energy", meter: "roof-2", register: 5 });
    outbox.correctClock(right);
    assert.deepEqual(outbox.readings().map((r) => r.measuredAt), [right, right]);
  }));
});
