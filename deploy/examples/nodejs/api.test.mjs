// Tests of api.mjs with scripted nodes. cmd/systemtest/scripts sends each command to real ones.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import test from "node:test";

import { ApiClient, InvalidCommand, OutcomeUnknown } from "./api.mjs";
import { genesis, here, sunny } from "./fixtures.mjs";
import * as tv from "./tallyvault.mjs";

const cases = JSON.parse(fs.readFileSync(path.join(here, "../testdata/submit.json"), "utf8"));

/** A client whose nodes respond as a script says; see testdata/README.md. */
class Scripted extends ApiClient {
  /** @type {tv.Envelope[]} */
  sent = [];
  /** @type {Map<string, object>} */
  log = new Map();

  /** @param {string[]} script */
  constructor(script) {
    super(genesis, sunny);
    this.script = [...script];
  }

  /** @param {string} target */
  async get(target) {
    const name = path.basename(target);
    const schema = path.join(here, "../../schemas", `${name}.json`);
    if (name === "lanes") return { index: "1", lanes: [{ last_nonce: String(this.sent.length) }] };
    if (fs.existsSync(schema)) return JSON.parse(fs.readFileSync(schema, "utf8"));
    if (this.log.has(name)) return this.log.get(name);
    throw new tv.Refused({ code: "NotFound" });
  }

  /** @param {string[]} envelopes */
  async postBatch([text]) {
    const envelope = tv.Envelope.parse(text);
    this.sent.push(envelope);
    const outcome = { id: envelope.identity, entry: "1", accepted: true };
    const step = this.script.shift() ?? "AfterTheScript";
    if (step === "lost") this.log.set(envelope.identity, outcome);
    if (step === "lost" || step === "down") throw new tv.Unavailable(step);
    const change = { accepted: {}, other: { id: "0" }, partly: { refused: [{ code: "NotFound", positions: [0] }] } }[step];
    return [change ? { outcome: { ...outcome, ...change } } : { problem: { code: step } }];
  }

  withdraw(timeoutMs = 60_000) {
    return this.submit("withdraw", { amount: 1, payee: "x" }, timeoutMs).then(
      () => "accepted",
      (error) => (error instanceof OutcomeUnknown ? "unknown" : error.code),
    );
  }
}

for (const { name, script, results, signed } of cases.responses) {
  test(name, async () => {
    const client = new Scripted(script);
    for (const result of results) assert.equal(await client.withdraw(result === "unknown" ? 0 : undefined), result);
    assert.equal(client.sent.length, script.length);
    assert.equal(new Set(client.sent.map((envelope) => envelope.identity)).size, signed);
  });
}

test("invalid commands", async () => {
  for (const { command, fields, error } of cases.invalid) {
    await assert.rejects(new Scripted([]).submit(command, fields), (got) => got instanceof InvalidCommand && got.message.includes(error));
  }
});

test("a stored envelope keeps a large amount", async () => {
  const stored = (await new Scripted([]).sign("withdraw", { amount: 2n ** 100n, payee: "x" })).json();
  const envelope = tv.Envelope.parse(stored);
  assert.equal(JSON.parse(String(envelope.payload)).amount, String(2n ** 100n));
  assert.equal((await new Scripted(["accepted"]).send(envelope)).id, envelope.identity);
});

test("concurrent calls take turns, also after a refusal", async () => {
  const client = new Scripted(["accepted", "Paused", "Paused", "accepted"]);
  assert.deepEqual(await Promise.all([client.withdraw(), client.withdraw(), client.withdraw()]), ["accepted", "Paused", "accepted"]);
  assert.deepEqual(client.sent.map((envelope) => JSON.parse(String(envelope.payload)).nonce), ["1", "2", "2", "4"]);
});
