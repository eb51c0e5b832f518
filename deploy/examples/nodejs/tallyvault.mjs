#!/usr/bin/env node
/**
 * Meter readings for a Tallyvault committee, from Node.js.
 *
 * Import this file or run it. It needs Node.js 18 or newer and nothing else.
 *
 * A gateway stores its measurements even without a network, and sends them when it
 * can:
 *
 *     import { Gateway, Genesis, Key } from "./tallyvault.mjs";
 *     const genesis = Genesis.load("genesis.json");
 *     const gateway = new Gateway("outbox.log", genesis, Key.load("sunny.key"));
 *     gateway.outbox.add({ market: "energy", meter: "roof-1", register: 1_003_000n });
 *     await gateway.send(60_000);
 *     await gateway.follow(10_000);
 *     for (const r of gateway.outbox.readings()) console.log(r.seq, r.meter, r.fate, r.detail);
 *     gateway.close();
 *
 * Rules that it follows:
 *
 * - A measurement is on disk before `add` returns. The gateway signs it when it
 *   sends it, and writes the signed bytes to disk first. After a crash or without
 *   an answer it sends the same bytes again, which is always safe.
 * - It sends one reading of a meter at a time, so that they arrive in order. One
 *   signature covers the readings of all meters. Each meter has its own lane
 *   "m/<meter>": a sequence of nonces; a command uses that of its first meter.
 * - A reading that was refused is signed alone from then on. So a meter that is not
 *   registered yet waits for that, and delays no others.
 * - After the loss of the disk, it reads the last nonce of each lane from the
 *   cluster (/v1/lanes). A measurement that is sent again is not credited twice:
 *   the cluster accepts one reading for each meter and time.
 * - When the cluster says that a meter sends too fast (RateLimited), the gateway
 *   waits as long as requested and sends the same bytes again. Other meters go on.
 * - When the cluster refuses a reading for a wrong clock (TimestampSkew), the
 *   gateway corrects its clock and signs the reading again.
 * - It trusts a server only if a node has signed its TLS key with its node key.
 *   The genesis, or a proven change of the committee, lists the node keys.
 * - A request fails only if it stands still, or stays below 16 kbit/s. Bodies travel packed, and through the proxy in HTTPS_PROXY if that works.
 * - Without given addresses it follows the committee: it uses the members of the
 *   newest policy chain that it has verified, and keeps that chain beside the outbox.
 * - After the loss of most of the committee's disks, new nodes continue in a new
 *   era. The gateway follows them if recovery keys of most old nodes have signed,
 *   and signs readings again that the old nodes never logged.
 * - It verifies receipts without a network: signed note, k of n cosignatures,
 *   RFC 6962 inclusion. That includes the receipts of release v0.1.0.
 * - It ignores unknown members of receipts and pins. After a refusal with an unknown
 *   code it keeps the reading and tries again later.
 *
 * `node tallyvault.mjs help` lists the same functions as commands.
 *
 * @module tallyvault
 */

import crypto from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import net from "node:net";
import path from "node:path";
import querystring from "node:querystring";
import { Readable, pipeline } from "node:stream";
import tls from "node:tls";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import zlib from "node:zlib";

export const READING_TYPE = "application/vnd.tallyvault.submit_reading.v1+json";
export const READINGS_TYPE = "application/vnd.tallyvault.submit_readings.v1+json";
export const GENESIS_TYPE = "application/vnd.tallyvault.genesis.v1+json";
export const ERA_TYPE = "application/vnd.tallyvault.era.v1+json";
export const PINS_TYPE = "application/vnd.tallyvault.pins.v1+json";

/** The era that begins with the genesis. */
export const FIRST_ERA = "0-" + "0".repeat(64);

export const MAX_TOKEN_LIFE_S = 300;
const MAX_ENVELOPE = 96 << 10;
const MAX_PAYLOAD = 60 << 10;
const MAX_READINGS = 512; // under one signature
const MAX_BATCH = 256; // readings under one signature of this gateway, each of another meter
const READING_TTL_MS = 3_600_000;

/** The newest format of an outbox that this file reads. */
export const OUTBOX_VERSION = 1;

/** The release of this library, and the writer's name in an outbox. */
export const RELEASE = "v1.4.0";

/** The refusals that this file knows. Any other code is that of a newer release, and is never final. */
export const CODES = new Set(["MalformedPayload", "UnknownKey", "SignatureInvalid", "KeyRevoked", "WrongCluster", "WrongEra", "Expired", "NotFound",
  "MeterMismatch", "NonceReplay", "Unauthorized", "Paused", "ProviderInactive", "TimestampSkew", "SettlementConflict",
  "InvalidTarget", "InvalidTransition", "InsufficientFunds", "QuorumFailed", "StaleDependency", "CircularDependency",
  "ExecutionFailed", "LimitExceeded", "RateLimited", "Unavailable", "NotActivated"]);

/** An error of this program, with a message for people. */
export class TallyvaultError extends Error {
  /** @param {string} [message] @param {ErrorOptions} [options] */
  constructor(message, options) {
    super(message, options);
    Object.defineProperty(this, "name", { value: new.target.name, writable: true, configurable: true });
  }
}

/** A refusal with a stable code, by the cluster or by the same checks in this file. */
export class Refused extends TallyvaultError {
  /**
   * @param {{code: string, detail?: string, cause?: string, recovery?: string, fields?: Record<string, string>, logged?: boolean}} problem
   *   a problem document (RFC 9457) of a node, or the refusal in an outcome
   * @param {number} status the HTTP status, if there was one
   */
  constructor(problem, status = 0) {
    super(`${problem.code}: ${problem.detail || problem.cause || ""}`);
    this.code = problem.code;
    this.detail = problem.detail || problem.cause || "";
    this.why = problem.cause || "";
    this.recovery = problem.recovery || "";
    this.fields = problem.fields || {};
    this.logged = Boolean(problem.logged);
    this.status = status;
  }
}

/** No node answered in time. A command that was sent may have taken effect. */
export class Unavailable extends TallyvaultError {
  /** @param {string} message */
  constructor(message, retryAfterMs = 0) {
    super(message);
    this.retryAfterMs = retryAfterMs;
  }
}

/** A server that could not prove to be a node of the cluster. No request was sent to it. */
export class Untrusted extends Unavailable {}

// ---------------------------------------------------------------------------
// Signing: keys, envelopes, tokens

/** @param {...(Buffer | string)} parts @returns {Buffer} */
const sha256 = (...parts) => parts.reduce((hash, part) => hash.update(part), crypto.createHash("sha256")).digest();

/**
 * The bytes to sign: DSSE's pre-authentication encoding.
 * @param {string} payloadType
 * @param {Buffer} payload
 */
export function pae(payloadType, payload) {
  return Buffer.concat([Buffer.from(`DSSEv1 ${Buffer.byteLength(payloadType)} ${payloadType} ${payload.length} `), payload]);
}

/**
 * The identity of a command, in hex: SHA-256 of the signed bytes.
 * @param {string} payloadType @param {Buffer} payload
 */
export const identity = (payloadType, payload) => sha256(pae(payloadType, payload)).toString("hex");

/**
 * The id of a public key, in hex: the first 16 bytes of its SHA-256.
 * @param {Buffer} publicKey
 */
export const keyId = (publicKey) => sha256(publicKey).subarray(0, 16).toString("hex");

const SPKI = Buffer.from("302a300506032b6570032100", "hex"); // the DER header of an Ed25519 public key
const PKCS8 = Buffer.from("302e020100300506032b657004220420", "hex");

/**
 * Whether an Ed25519 signature of a message by a raw public key is valid.
 * @param {Buffer} publicKey @param {Buffer} message @param {Buffer} signature
 */
export function isValidSignature(publicKey, message, signature) {
  try {
    const key = crypto.createPublicKey({ key: Buffer.concat([SPKI, publicKey]), format: "der", type: "spki" });
    return crypto.verify(null, message, key, signature);
  } catch {
    return false; // the key is not a point of the curve
  }
}

/** An Ed25519 key, read from a tallyvault key file. */
export class Key {
  static FORMAT = "tallyvault-key v1 ed25519";
  #private;

  /** @param {Buffer} seed 32 bytes */
  constructor(seed) {
    this.#private = crypto.createPrivateKey({ key: Buffer.concat([PKCS8, seed]), format: "der", type: "pkcs8" });
    this.public = crypto.createPublicKey(this.#private).export({ format: "der", type: "spki" }).subarray(SPKI.length);
    this.id = keyId(this.public);
  }

  /** @param {Buffer} message */
  sign(message) {
    return crypto.sign(null, message, this.#private);
  }

  /**
   * Parses a key file. Errors never quote it, because the text may be most of a seed.
   * @param {string} text
   */
  static parse(text) {
    if (text.startsWith("-----BEGIN AGE")) {
      throw new TallyvaultError("the key file is encrypted with a passphrase: decrypt it first, with: age -d FILE");
    }
    if (!text.endsWith("\n")) throw new TallyvaultError("corrupt key file: it is cut off in its last line");
    const lines = text.slice(0, -1).split("\n").filter((line) => !line.startsWith("#"));
    if (lines[0] !== Key.FORMAT) throw new TallyvaultError(`corrupt key file: its first line is not "${Key.FORMAT}"`);
    const [id, publicKey, seed] = [["id", 32], ["public", 64], ["seed", 64]].map(([name, digits], i) =>
      new RegExp(`^${name} ([0-9a-f]{${digits}})$`).exec(lines[i + 1] ?? "")?.[1]);
    if (lines.length !== 4 || !id || !publicKey || !seed) {
      throw new TallyvaultError("corrupt key file: it needs the lines id, public and seed, in lower-case hex");
    }
    const key = new Key(Buffer.from(seed, "hex"));
    if (key.public.toString("hex") !== publicKey || key.id !== id) {
      throw new TallyvaultError("corrupt key file: its id, public key and seed do not belong together");
    }
    return key;
  }

  /**
   * Reads a key file. Rejects a file that other users can read.
   * @param {string} file
   */
  static load(file) {
    const descriptor = fs.openSync(file, "r");
    try {
      if (fs.fstatSync(descriptor).mode & 0o077) throw new TallyvaultError(`${file} can be read or changed by other users: restrict it with: chmod 600 ${file}`);
      return Key.parse(readLimited(file, MAX_FILE, descriptor).toString());
    } finally {
      fs.closeSync(descriptor);
    }
  }
}

const utf8 = (bytes) => new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);

/**
 * Parses JSON as strictly as the cluster: UTF-8, no duplicate member and, if whole is true, no
 * number with a fraction or an exponent. JSON.parse accepts all of these.
 * @param {Buffer | string} data
 */
function strictJSON(data, whole = true) {
  const text = typeof data === "string" ? data : utf8(data);
  const value = JSON.parse(text);
  const objects = [];
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"(\s*:)?|[{}]|-?\d[\d.eE+-]*/g)) {
    if (token === "{") {
      objects.push(new Set());
    } else if (token === "}") {
      objects.pop();
    } else if (token.endsWith(":") && token[0] === '"') {
      const name = JSON.parse(token.slice(0, -1));
      if (objects.at(-1).has(name)) throw new SyntaxError(`duplicate member ${JSON.stringify(name)}`);
      objects.at(-1).add(name);
    } else if (whole && token[0] !== '"' && /[.eE]/.test(token)) {
      throw new SyntaxError(`${token} is not a whole number`);
    }
  }
  return value;
}

/**
 * The types of known members: a check of one value, a list of one shape, or shapes by name.
 * @typedef {((value: any) => unknown) | Shape[] | {[member: string]: Shape}} Shape
 */

/**
 * Parses a JSON object that a newer release may have written. Known members must have their types; all others may have any.
 * @param {Buffer} data
 * @param {(value: any) => Shape} shapeOf
 * @returns {Record<string, any>}
 */
function lenientJSON(data, shapeOf) {
  const value = strictJSON(data, false);
  // JSON.parse makes whole numbers of 1.0 and 1e3. In the copy for the check they are fractions.
  const copy = JSON.parse(utf8(data).replace(/("(?:[^"\\]|\\.)*")|-?\d+[.eE][\d.eE+-]*/g, (_, text) => text ?? "0.5"));
  checkTypes(copy, shapeOf(value), "the text");
  return value;
}

/** @param {any} value @param {Shape} shape @param {string} name @returns {void} */
function checkTypes(value, shape, name) {
  const why = `${name} has the wrong type`;
  if (typeof shape === "function") check(shape(value), value, why);
  else if (Array.isArray(shape)) check(Array.isArray(value), value, why).forEach((element) => checkTypes(element, shape[0], name));
  else for (const member of Object.keys(check(isObject(value), value, why))) if (Object.hasOwn(shape, member)) checkTypes(value[member], shape[member], member);
}

/** @param {...string} names @returns {Record<string, Shape>} the shape of members that are strings */
const strings = (...names) => Object.fromEntries(names.map((name) => [name, isString]));

/** @param {unknown} value @returns {boolean} */
const isString = (value) => typeof value === "string";

/** Decodes both alphabets of base64, padded or not, as DSSE requires. */
function base64Any(text) {
  const bare = check(typeof text === "string", text, "not base64 text").replace(/=+$/, "");
  const alphabet = /[-_]/.test(bare) ? "base64url" : "base64";
  const data = Buffer.from(bare, alphabet);
  return check(data.toString(alphabet).replace(/=+$/, "") === bare, data, "not base64");
}

function check(condition, value, why) {
  if (!condition) throw new SyntaxError(why);
  return value;
}

const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);
const hexOf = (size) => (v) => check(typeof v === "string" && new RegExp(`^[0-9a-f]{${2 * size}}$`).test(v), v, `not ${size} bytes in lower-case hex`);
const string = (v) => check(typeof v === "string", v, "not a string");
const integer = (v) => check(Number.isSafeInteger(v), v, "not a whole number");
const decimal = (v) => {
  check(typeof v === "string" && /^(0|[1-9][0-9]{0,19})$/.test(v), v, "not a 64-bit decimal in a string");
  return check(BigInt(v) < 1n << 64n, BigInt(v), "not a 64-bit decimal in a string");
};

/** A signed payload (DSSE v1). It keeps the payload's original bytes. */
export class Envelope {
  /**
   * @param {string} payloadType
   * @param {Buffer} payload
   * @param {{keyid: string, sig: Buffer}[]} signatures
   */
  constructor(payloadType, payload, signatures) {
    this.payloadType = payloadType;
    this.payload = payload;
    this.signatures = signatures;
  }

  /** @param {Buffer | string} text */
  static parse(text) {
    try {
      check(text.length <= MAX_ENVELOPE, text, "the envelope is too long");
      const members = strictJSON(text, false);
      check(isObject(members) && Array.isArray(members.signatures), members, "not an object with signatures");
      const payload = base64Any(members.payload);
      check(string(members.payloadType) !== "" && payload.length <= MAX_PAYLOAD, payload, "invalid payload type or payload");
      const signatures = members.signatures.map((s) => ({ keyid: hexOf(16)(s?.keyid), sig: base64Any(s.sig) }));
      check(signatures.every((s) => s.sig.length === 64), signatures, "a signature has 64 bytes");
      return new Envelope(members.payloadType, payload, signatures);
    } catch (error) {
      throw malformed(error, "envelope: ");
    }
  }

  /** @param {string} payloadType @param {Buffer} payload @param {...Key} keys */
  static sign(payloadType, payload, ...keys) {
    const message = pae(payloadType, payload);
    return new Envelope(payloadType, payload, keys.map((key) => ({ keyid: key.id, sig: key.sign(message) })));
  }

  /** The envelope in one line, byte for byte as the cluster writes it. */
  json() {
    return JSON.stringify({
      payloadType: this.payloadType,
      payload: this.payload.toString("base64"),
      signatures: this.signatures.map((s) => ({ keyid: s.keyid, sig: s.sig.toString("base64") })),
    });
  }

  get identity() {
    return identity(this.payloadType, this.payload);
  }

  /**
   * Whether the envelope has a valid signature by a raw public key.
   * @param {Buffer} publicKey
   */
  signedBy(publicKey) {
    const wanted = keyId(publicKey);
    const message = pae(this.payloadType, this.payload);
    return this.signatures.some((s) => s.keyid === wanted && isValidSignature(publicKey, message, s.sig));
  }
}

/** Turns a parser's error into a refusal. Any other error is a bug and stays as it is. */
function malformed(error, where = "") {
  if (error instanceof SyntaxError || error instanceof TypeError) {
    return new Refused({ code: "MalformedPayload", detail: where + error.message });
  }
  return error;
}

/**
 * The payload of a submit_reading command. Times are unix milliseconds; 64-bit numbers become strings.
 * @param {{cluster: string, era: string, lane: string, nonce: number | bigint, issuedAt: number, expiresAt: number, signer: string,
 *   market: string, meter: string, register: number | bigint | string, measuredAt: number, clockSync?: string, meterStatus?: string,
 *   supersedes?: string}} r
 */
export function readingPayload(r) {
  return Buffer.from(JSON.stringify({
    cluster: r.cluster, era: r.era, lane: r.lane, nonce: String(r.nonce), issued_at: r.issuedAt, expires_at: r.expiresAt,
    signer: r.signer, market: r.market, meter: r.meter, register: String(r.register), measured_at: r.measuredAt,
    quality: { clock_sync: r.clockSync ?? "ntp", meter_status: r.meterStatus ?? "ok" }, supersedes: r.supersedes,
  }));
}

/**
 * The payload of a submit_readings command, which has up to 512 readings of one market under one signature.
 *
 * The readings ascend by meter and time. salt is 16 random bytes in hex. The cluster accepts or refuses each reading by
 * itself.
 * @param {{cluster: string, era: string, lane: string, nonce: number | bigint, issuedAt: number, expiresAt: number, signer: string,
 *   salt: string, market: string, readings: {meter: string, register: number | bigint | string, measuredAt: number,
 *   clockSync?: string, meterStatus?: string}[]}} r
 */
export function readingsPayload(r) {
  return Buffer.from(JSON.stringify({
    cluster: r.cluster, era: r.era, lane: r.lane, nonce: String(r.nonce), issued_at: r.issuedAt, expires_at: r.expiresAt,
    signer: r.signer, salt: r.salt, market: r.market, quality: { clock_sync: "ntp", meter_status: "ok" },
    readings: r.readings.map(({ meter, register, measuredAt, clockSync = "ntp", meterStatus = "ok" }) => ({
      meter, register: String(register), measured_at: measuredAt,
      quality: clockSync === "ntp" && meterStatus === "ok" ? undefined : { clock_sync: clockSync, meter_status: meterStatus },
    })),
  }));
}

/** The text of each element of a list in an object, as the payload has it. @returns {Buffer[]} */
function elements(payload, member) {
  const texts = [];
  let [depth, start, end, inside, key, last] = [0, -1, 0, false, '""', ""];
  for (const token of payload.toString("latin1").matchAll(/"(?:[^"\\]|\\.)*"|[[\]{}:,]|[^[\]{}:,\s"]+/g)) { // one character is one byte
    const text = token[0];
    if (inside && depth === 2 && (text === "," || text === "]")) {
      if (start >= 0) texts.push(payload.subarray(start, end));
      if (text === "]") break;
      start = -1;
      continue;
    }
    if (inside && start < 0) start = token.index;
    if (text === "{" || text === "[") depth++;
    if (text === "}" || text === "]") depth--;
    inside ||= text === "[" && depth === 2 && JSON.parse(key) === member;
    if (text === ":" && depth === 1) key = last;
    last = text;
    end = token.index + text.length;
  }
  return texts;
}

/** The identity of each reading in a command. Votes and receipts name readings by it. @param {Envelope} envelope */
export function readingIdentities(envelope) {
  if (envelope.payloadType === READING_TYPE) return [envelope.identity];
  const command = Buffer.from(envelope.identity, "hex");
  return elements(envelope.payload, "readings").map((text, position) =>
    sha256(Buffer.concat([command, Buffer.from([position >> 8, position & 255]), text])).toString("hex"));
}

const readingMembers = {
  cluster: hexOf(16), era: string, lane: string, nonce: decimal, issued_at: integer, expires_at: integer, signer: hexOf(16),
  market: string, meter: string, register: decimal, measured_at: integer, supersedes: hexOf(32),
  quality: (v) => {
    check(isObject(v) && Object.keys(v).sort().join() === "clock_sync,meter_status", v, "quality needs clock_sync and meter_status");
    return { clock_sync: string(v.clock_sync), meter_status: string(v.meter_status) };
  },
};

/** Checks the members of an object and converts them. */
function membersOf(value, known, optional) {
  check(isObject(value), value, "not an object");
  const members = {};
  for (const [name, member] of Object.entries(value)) {
    check(Object.hasOwn(known, name), name, `unknown member ${name}`);
    members[name] = known[name](member);
  }
  for (const name of Object.keys(known)) check(name in members || optional.includes(name), name, `${name} is missing`);
  return members;
}

const { meter, register, measured_at, supersedes, ...sharedMembers } = readingMembers;
const readingsMembers = {
  ...sharedMembers, salt: hexOf(16),
  readings: (list) => {
    check(Array.isArray(list) && list.length > 0 && list.length <= MAX_READINGS, list, `a command has 1 to ${MAX_READINGS} readings`);
    const rows = list.map((row) => membersOf(row, { meter, register, measured_at, supersedes, quality: readingMembers.quality }, ["quality", "supersedes"]));
    const follows = (row, i) => i === 0 || row.meter > rows[i - 1].meter || (row.meter === rows[i - 1].meter && row.measured_at > rows[i - 1].measured_at);
    check(rows.every(follows), list, "the readings do not ascend by meter and time");
    return rows;
  },
};

function payloadOf(envelope) {
  const members = strictJSON(envelope.payload);
  if (envelope.payloadType === READING_TYPE) return membersOf(members, readingMembers, ["signer", "supersedes"]);
  const command = membersOf(members, readingsMembers, []);
  check(!command.lane.startsWith("m/") || command.lane === `m/${command.readings[0].meter}`, command.lane, "the lane is not that of the first meter");
  return command;
}

/**
 * Parses a signed command with one or many readings and checks its form and signature, as the cluster does.
 * A Refused has the code that the cluster would return.
 * @param {Buffer | string} text the envelope
 * @param {Map<string, Buffer>} keys public keys by id
 */
export function parseReading(text, keys) {
  const envelope = Envelope.parse(text);
  let reading;
  try {
    check([READING_TYPE, READINGS_TYPE].includes(envelope.payloadType) && envelope.signatures.length === 1, text, "no readings with exactly one signature");
    reading = payloadOf(envelope);
  } catch (error) {
    throw malformed(error);
  }
  const signer = envelope.signatures[0].keyid;
  const fields = { key: signer };
  if (!keys.has(signer)) throw new Refused({ code: "UnknownKey", detail: signer, fields });
  if ((reading.signer ?? signer) !== signer || !envelope.signedBy(keys.get(signer))) {
    throw new Refused({ code: "SignatureInvalid", detail: signer, fields });
  }
  return reading;
}

/**
 * A token (JWT) to read the API as the owner of the key, valid for at most five minutes.
 * @param {Key} key
 * @param {string} cluster
 * @param {number} nowSeconds
 */
export function token(key, cluster, nowSeconds, lifeSeconds = MAX_TOKEN_LIFE_S) {
  if (!(lifeSeconds > 0 && lifeSeconds <= MAX_TOKEN_LIFE_S)) throw new TallyvaultError(`a token is valid for at most ${MAX_TOKEN_LIFE_S} s`);
  const issued = Math.floor(nowSeconds);
  const parts = [{ alg: "EdDSA", kid: key.id, typ: "JWT" }, { aud: [cluster], exp: issued + lifeSeconds, iat: issued }];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return text + "." + key.sign(Buffer.from(text)).toString("base64url");
}

// ---------------------------------------------------------------------------
// Evidence: genesis, policies, checkpoints, receipts. This part needs no network.

/** Invalid evidence. part names the invalid part. */
export class EvidenceError extends TallyvaultError {
  /** @param {string} part @param {string} why */
  constructor(part, why) {
    super(`${part}: ${why}`);
    this.part = part;
  }
}

/** The parts of a receipt file, as errors name them. */
export const PART = {
  header: "header", leaf: "leaf", index: "index", path: "proof path", checkpoint: "checkpoint", signature: "checkpoint signature",
  policy: "policy", inclusion: "inclusion (leaf, index or proof path)",
};

const LOG = 1; // algorithm numbers in signed notes
const COSIGNER = 4;
const ML_DSA = 6;
const [MAX_POLICY, MAX_FILE, MAX_CHAIN] = [256 << 10, 4 << 20, 64 << 20];
const MAX_TREE = 2 ** 48;

/** Runs a parser and turns its error into one that names a part of the evidence. */
function parsePart(part, parse) {
  try {
    return parse();
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) throw new EvidenceError(part, error.message);
    throw error;
  }
}

const quoted = (text) => JSON.stringify(text.slice(0, 64));

/** Decodes canonical base64; rejects every other spelling. */
function decode64(text) {
  const data = Buffer.from(text, "base64");
  return check(data.toString("base64") === text, data, `${quoted(text)} is not canonical base64`);
}

const treeCount = (text) => check(/^(0|[1-9][0-9]{0,15})$/.test(text) && Number(text) <= MAX_TREE, Number(text), `${quoted(text)} is not a decimal number of a leaf`);
const noteName = (text) => check(/^[!-~]{1,255}$/.test(text) && !/[+#]/.test(text), text, `${quoted(text)} is not a name`);
const hash32 = (text) => {
  const data = decode64(text);
  return check(data.length === 32, data, "a hash has 32 bytes");
};

const keyHash = (name, algorithm, publicKey) => sha256(name, Buffer.from([10, algorithm]), publicKey).subarray(0, 4).toString("hex");
const vkey = (name, algorithm, publicKey) =>
  `${name}+${keyHash(name, algorithm, publicKey)}+${Buffer.concat([Buffer.from([algorithm]), publicKey]).toString("base64")}`;

const isWord = (text) => text !== "" && [...text].every((c) => c > " " && c !== "\x7f"); // a name in a policy file

/** The name, algorithm and bytes of a verifier key. Two algorithms of other logs have key hashes of their own. */
function parseVkey(text) {
  const [name, , ...rest] = string(text).split("+");
  const data = decode64(rest.join("+"));
  const [algorithm, key] = [data[0], data.subarray(1)];
  const sized = key.length > 0 && key.length === ({ [LOG]: 32, [COSIGNER]: 32, [ML_DSA]: 1312 }[algorithm] ?? key.length);
  check(isWord(name) && sized && ([2, 5].includes(algorithm) || vkey(name, algorithm, key) === text), text, `${quoted(text)} is not a verifier key`);
  return { name, algorithm, key, place: `${name} ${keyHash(name, algorithm, key)}` };
}

/** Reads a file or descriptor of at most so many bytes. @param {string} file @param {number} most @param {number} [descriptor] */
function readLimited(file, most, descriptor) {
  const from = descriptor ?? fs.openSync(file, "r");
  try {
    const data = Buffer.alloc(most + 1); // untouched pages take no memory
    let length = fs.fstatSync(from).size > most ? data.length : 0;
    for (let read = 1; read > 0 && length < data.length; length += read) read = fs.readSync(from, data, length, data.length - length, null);
    if (length > most) throw new TallyvaultError(`${file} is larger than ${most} bytes, the maximum for such a file`);
    return Buffer.from(data.subarray(0, length));
  } finally {
    if (descriptor === undefined) fs.closeSync(from);
  }
}

/**
 * @typedef {{name: string, keyName: string, key: Buffer, url: string}} Witness
 * @typedef {{origin: string, size: number, root: Buffer}} Checkpoint
 */

const checkpointText = (c) => `${c.origin}\n${c.size}\n${c.root.toString("base64")}\n`;

/**
 * Parses the text of a signed note. Does not verify signatures.
 * @param {Buffer} note
 * @returns {Checkpoint}
 */
export function readCheckpoint(note) {
  return parsePart(PART.checkpoint, () => {
    const end = note.lastIndexOf("\n\n");
    check(end >= 0 && note.length <= 64 << 10, note, "no empty line between text and signatures, or the note is too long");
    const lines = utf8(note.subarray(0, end + 1)).split("\n");
    check(lines.length === 4 && lines[3] === "", lines, "not three lines");
    return { origin: noteName(lines[0]), size: treeCount(lines[1]), root: hash32(lines[2]) };
  });
}

/** The signature lines of a signed note: name, key hash in hex, signature. */
function signatureLines(note) {
  return parsePart(PART.signature, () => {
    const block = utf8(note.subarray(note.lastIndexOf("\n\n") + 2));
    const lines = block.slice(0, -1).split("\n");
    check(block.endsWith("\n") && lines.length <= 100, lines, "signature lines are missing, cut off or too many");
    return lines.map((line) => {
      const [mark, name, text, ...rest] = line.split(" ");
      const data = decode64(text ?? "");
      check(mark === "\u2014" && name && rest.length === 0 && data.length >= 5, line, `${quoted(line)} is not a signature line`);
      return { name, hash: data.subarray(0, 4).toString("hex"), signature: data.subarray(4) };
    });
  });
}

/** cosignature/v1: eight bytes of time, then the signature over time and checkpoint. */
function cosigned(witness, checkpoint, signature) {
  if (signature.length !== 72) return false;
  const message = `cosignature/v1\ntime ${signature.readBigUInt64BE()}\n${checkpointText(checkpoint)}`;
  return isValidSignature(witness.key, Buffer.from(message), signature.subarray(8));
}

/** The signatures that a checkpoint needs: that of the log and those of k nodes ("witnesses" in C2SP). */
export class Policy {
  /** @param {string} origin @param {Buffer} logKey @param {Witness[]} witnesses @param {number} k */
  constructor(origin, logKey, witnesses, k) {
    this.origin = origin;
    this.logKey = logKey;
    this.witnesses = witnesses;
    this.k = k;
    this.#check();
  }

  lines() {
    return [
      `log ${vkey(this.origin, LOG, this.logKey)}`,
      ...this.witnesses.map((w) => `witness ${w.name} ${vkey(w.keyName, COSIGNER, w.key)} ${w.url}`),
      `group committee ${this.k} ${this.witnesses.map((w) => w.name).join(" ")}`,
      "quorum committee",
    ];
  }

  text() {
    const head = `# A checkpoint counts when the log and ${this.k} of these ${this.witnesses.length} witnesses have signed it.`;
    return [head, ...this.lines(), ""].join("\n");
  }

  /** SHA-256 of the text, in hex, which receipts of policy changes contain. */
  get hash() {
    return sha256(this.text()).toString("hex");
  }

  /** Rejects a policy that has no text form or that would count a key twice. */
  #check() {
    const n = this.witnesses.length;
    check(Number.isInteger(this.k) && this.k >= 1 && this.k <= n && n <= 32, this.k, `threshold ${this.k} of ${n} witnesses`);
    for (const w of this.witnesses) {
      check(noteName(w.name) && noteName(w.keyName) && !["none", "committee"].includes(w.name) && /^https?:\/\/[!-"$-~]*$/.test(w.url), w, `witness ${w.name}`);
    }
    for (const distinct of [(w) => w.name, (w) => w.keyName, (w) => w.key.toString("hex")]) {
      check(new Set(this.witnesses.map(distinct)).size === n, n, "two witnesses share a name or a key");
    }
  }

  /** Verifies a signed note; see PolicyFile.verify. @param {Buffer} note */
  verify(note) {
    return new PolicyFile(this.text()).verify(note);
  }

  // Deprecated

  /** @deprecated Use PolicyFile, which reads every policy. @param {string} text @returns {Policy} */
  static parse(text) {
    return committeePolicy(text);
  }
}

/**
 * Any policy of C2SP: logs, witnesses, and groups of them, also groups of groups. It can demand cosignatures of witnesses
 * outside the committee. A file in which one key could count twice is rejected. Only Ed25519 signatures are verified: a key
 * of another kind, such as ML-DSA-44, never counts.
 */
export class PolicyFile {
  logs = new Map(); // the first Ed25519 key of each origin
  witnesses = new Map(); // those with Ed25519 keys
  groups = new Map();
  quorum = "";
  #logKeys = new Map(); // by name and key hash
  #keys = new Map(); // of all witnesses

  /** @param {string} text */
  constructor(text) {
    parsePart(PART.policy, () => {
      check(text.length <= MAX_POLICY, text, "it is too long");
      // First each "#" begins a comment. That fails on the line that defines a name with one, which C2SP allows.
      const lines = text.split("\n");
      const first = this.#readLines(lines.map((line) => line.split("#")[0]));
      const second = first && this.#readLines(lines);
      if (second) throw (second.line > first.line ? second : first).error;
      const small = this.#keys.size <= 32 && this.groups.size <= 32;
      check(small && this.#logKeys.size > 0 && this.#isTaken(this.quorum), text, "it lacks a log or a quorum, or has too many witnesses or groups");
    });
  }

  /** Returns the number of a wrong line, and its error. */
  #readLines(lines) {
    for (const known of [this.logs, this.witnesses, this.groups, this.#logKeys, this.#keys]) known.clear();
    this.quorum = "";
    for (const [line, text] of lines.entries()) {
      const fields = text.match(/[^ \t\r]+/g);
      try {
        if (fields && !fields[0].startsWith("#")) this.#read(...fields);
      } catch (error) {
        return { line, error };
      }
    }
    return undefined;
  }

  #isTaken(name) {
    return name === "none" || this.#keys.has(name) || this.groups.has(name);
  }

  #read(keyword, ...fields) {
    const [name = "", second, ...rest] = fields;
    if (keyword === "witness" || keyword === "group") check(isWord(name) && !this.#isTaken(name), name, `the name ${quoted(name)} is taken, or has a control character`);
    if (keyword === "log" && [1, 2].includes(fields.length)) {
      const log = parseVkey(name);
      check(!this.#logKeys.has(log.place), log, "the log is named twice");
      this.#logKeys.set(log.place, log);
      if (log.algorithm === LOG && !this.logs.has(log.name)) this.logs.set(log.name, log.key);
    } else if (keyword === "witness" && [2, 3].includes(fields.length)) {
      const key = parseVkey(second);
      const taken = [...this.#keys.values()].some((other) => other.place === key.place || other.key.equals(key.key));
      check(key.algorithm !== LOG && !taken, key, "the key is that of a log, or of another witness");
      this.#keys.set(name, key);
      if (key.algorithm === COSIGNER) this.witnesses.set(name, { name, keyName: key.name, key: key.key, url: rest.join("") });
    } else if (keyword === "group" && rest.length > 0) {
      const needed = /^0*[1-9][0-9]?$/.test(second) ? Number(second) : { any: 1, all: rest.length }[second];
      const everybody = [...rest, ...[...this.groups.values()].flatMap((g) => g.members)];
      const known = rest.every((m) => m !== "none" && this.#isTaken(m)) && new Set(everybody).size === everybody.length;
      check(known && needed <= rest.length, rest, `group ${quoted(name)}: a member is unknown or a member twice, or the threshold is wrong`);
      this.groups.set(name, { needed, members: rest });
    } else {
      check(keyword === "quorum" && fields.length === 1 && !this.quorum, keyword, `unexpected ${quoted(keyword)}`);
      this.quorum = name;
    }
  }

  /** Why a witness or group has not cosigned, or "" if it has. */
  #lack(name, cosigners) {
    const group = this.groups.get(name);
    if (!group) return name === "none" || cosigners.includes(name) ? "" : `${quoted(name)} has not cosigned`;
    const lacks = group.members.map((m) => this.#lack(m, cosigners));
    const valid = group.members.filter((_, i) => !lacks[i]);
    if (valid.length >= group.needed) return "";
    return lacks.find((lack, i) => lack && this.groups.has(group.members[i]))
      ?? `${name}: ${group.needed} of ${group.members.length} required, valid: ${valid.join(", ") || "none"}`;
  }

  /**
   * Verifies a signed note. Returns its checkpoint and its cosigners, in the policy's order.
   *
   * Signatures by unknown keys are ignored. An invalid one by a known key is an error
   * even if enough others are valid, because the note was altered.
   * @param {Buffer} note
   * @returns {{checkpoint: Checkpoint, cosigners: string[]}}
   */
  verify(note) {
    const checkpoint = readCheckpoint(note);
    const { origin } = checkpoint;
    const witnesses = [...this.witnesses.values()];
    const logs = [...this.#logKeys.values()].filter((log) => log.name === origin && log.algorithm === LOG);
    if (logs.length === 0) throw new EvidenceError(PART.policy, `the checkpoint's origin is ${origin}, and the policy has no Ed25519 key of that log`);
    const known = new Map(logs.map((log) => [log.place, (signature) => isValidSignature(log.key, Buffer.from(checkpointText(checkpoint)), signature)]));
    const places = witnesses.map((w) => `${w.keyName} ${keyHash(w.keyName, COSIGNER, w.key)}`);
    witnesses.forEach((w, i) => known.set(places[i], (signature) => cosigned(w, checkpoint, signature)));
    const signed = new Set();
    for (const { name, hash, signature } of signatureLines(note)) {
      const place = `${name} ${hash}`;
      if (!known.has(place) || signed.has(place)) continue;
      if (!known.get(place)(signature)) throw new EvidenceError(PART.signature, `the signature of ${name} is not valid for this checkpoint`);
      signed.add(place);
    }
    if (!logs.some((log) => signed.has(log.place))) throw new EvidenceError(PART.signature, "the signature of the log is missing");
    const cosigners = witnesses.filter((_, i) => signed.has(places[i])).map((w) => w.name);
    const lack = this.#lack(this.quorum, cosigners);
    const others = this.#keys.size > this.witnesses.size ? "; only tallyvault receipt verify counts witnesses whose keys are not Ed25519" : "";
    if (lack) throw new EvidenceError(PART.policy, lack.slice(0, 1000) + others);
    return { checkpoint, cosigners };
  }
}

/**
 * RFC 6962: the hash of a leaf.
 * @param {Buffer} leaf
 */
export const leafHash = (leaf) => sha256(Buffer.from([0]), leaf);

/** The largest power of two below size. */
function splitOf(size) {
  let split = 1;
  while (split * 2 < size) split *= 2;
  return split;
}

function pathLength(index, size) {
  let steps = 0;
  for (; size > 1; steps++) {
    const split = splitOf(size);
    [index, size] = index < split ? [index, split] : [index - split, size - split];
  }
  return steps;
}

/** Computes the root from the hash of a leaf and its path, which begins at the leaf. */
function rootOf(index, size, leaf, hashes) {
  if (size === 1) return leaf;
  const split = splitOf(size);
  const [last, rest] = [hashes.at(-1), hashes.slice(0, -1)];
  const [left, right] = index < split ? [rootOf(index, split, leaf, rest), last] : [last, rootOf(index - split, size - split, leaf, rest)];
  return sha256(Buffer.from([1]), left, right);
}

/** The members of all receipts, and those of the kinds that this file interprets. */
const RECEIPT = { ...strings("kind", "entry", "height", "salt"), at: Number.isInteger };
const RECEIPT_KINDS = new Map(Object.entries({
  reading: { ...strings("market", "number", "identity", "meter", "register", "status"), measured_at: Number.isInteger },
  settlement: {
    ...strings("market", "settlement", "status", "meter", "provider", "payer", "asset", "gross", "fee", "net"),
    readings: { ...strings("count", "root"), list: [strings("identity")] },
  },
  policy: {
    ...strings("change", "standing", "decided", "previous", "policy"), cosigners: Number.isInteger,
    nodes: [strings("node", "node_key", "cosigner_key", "recovery_key", "api_address")], transition: strings("size", "root"),
  },
}));

/** The content of a verified receipt file. */
export class Receipt {
  /** @type {Buffer} */ leaf;
  /** @type {number} */ index;
  /** @type {Checkpoint} */ checkpoint;
  /** @type {string[]} */ cosigners;

  /** @param {Buffer} leaf @param {number} index @param {Checkpoint} checkpoint @param {string[]} cosigners */
  constructor(leaf, index, checkpoint, cosigners) {
    Object.assign(this, { leaf, index, checkpoint, cosigners });
  }

  /** The members of the receipt, or null if the leaf is a command or an entry's header. Unknown kinds and members pass. */
  get body() {
    return this.leaf[0] === 0x7b ? lenientJSON(this.leaf, ({ kind }) => ({ ...RECEIPT, ...RECEIPT_KINDS.get(kind) })) : null;
  }

  /**
   * Whether this is the receipt of how a reading closed, given by its identity. A settlement can cover several.
   * @param {string} readingIdentity @returns {boolean}
   */
  provesReading(readingIdentity) {
    const body = this.body;
    if (body?.kind === "reading") return body.identity === readingIdentity;
    if (body?.kind !== "settlement") return false;
    const { list = [], count, root } = body.readings;
    return list.some((row) => row.identity === readingIdentity)
      || (count === "1" && root === leafHash(Buffer.from(readingIdentity, "hex")).toString("hex"));
  }

  // Deprecated

  /** @deprecated Use provesReading, which also accepts a settlement of several readings. @param {string} readingIdentity @returns {boolean} */
  isAbout(readingIdentity) {
    return this.provesReading(readingIdentity) && citesOne(this);
  }
}

/** Splits a receipt file into leaf, index, path and signed note. */
function parseProof(data) {
  let at = 0;
  const line = (prefix) => {
    const end = data.indexOf(10, at);
    const text = end < 0 ? "" : data.subarray(at, end).toString("latin1");
    check(end >= 0 && text.startsWith(prefix), text, `no line ${quoted(prefix)}`);
    at = end + 1;
    return text.slice(prefix.length);
  };
  parsePart(PART.header, () => check(line("c2sp.org/tlog-proof@v1") === "" && data.length <= 200_000, data, "not a receipt file of this version"));
  const leaf = parsePart(PART.leaf, () => {
    const bytes = decode64(line("extra "));
    return check(bytes.length >= 1 && bytes.length <= 65_535, bytes, `${bytes.length} bytes`);
  });
  const index = parsePart(PART.index, () => treeCount(line("index ")));
  const hashes = parsePart(PART.path, () => {
    const list = [];
    for (let text = line(""); text !== ""; text = line("")) {
      check(list.length < 48, list, "more than 48 hashes");
      list.push(hash32(text));
    }
    return list;
  });
  return { leaf, index, hashes, note: data.subarray(at) };
}

/**
 * Verifies a receipt file offline. With a History, a receipt that did not survive a recovery raises Lost.
 * @param {{checkKept?: (index: number, checkpoint: Checkpoint) => void, verify: (note: Buffer) => {checkpoint: Checkpoint, cosigners: string[]}}} verifier a Policy or a History
 * @param {Buffer} data
 */
export function verifyProof(verifier, data) {
  const { leaf, index, hashes, note } = parseProof(data);
  const { checkpoint, cosigners } = verifier.verify(note);
  if (index >= checkpoint.size) throw new EvidenceError(PART.index, `${index} is not below the checkpoint's size ${checkpoint.size}`);
  const length = pathLength(index, checkpoint.size);
  if (hashes.length !== length) throw new EvidenceError(PART.path, `${hashes.length} hashes instead of ${length}`);
  if (!rootOf(index, checkpoint.size, leafHash(leaf), hashes).equals(checkpoint.root)) {
    throw new EvidenceError(PART.inclusion, "does not lead to the root of the checkpoint");
  }
  verifier.checkKept?.(index, checkpoint);
  return new Receipt(leaf, index, checkpoint, cosigners);
}

/** RFC 6962: whether the tree of the new checkpoint begins with that of the old one. */
function isSameTree(hashes, old, now) {
  /** The roots of both trees between two leaves. */
  const roots = (path, low, high) => {
    if (old.size === high) {
      check(path.length === (low > 0 ? 1 : 0), path, "not the expected number of hashes");
      return low > 0 ? [path[0], path[0]] : [old.root, old.root];
    }
    const last = check(path.length > 0, path.at(-1), "too few hashes");
    const split = low + splitOf(high - low);
    const [before, after] = old.size <= split ? roots(path.slice(0, -1), low, split) : roots(path.slice(0, -1), split, high);
    if (old.size <= split) return [before, sha256(Buffer.from([1]), after, last)];
    return [sha256(Buffer.from([1]), last, before), sha256(Buffer.from([1]), last, after)];
  };
  check(old.size > 0 && old.size <= now.size, old, "the new tree is smaller");
  const [before, after] = roots(hashes, 0, now.size);
  return before.equals(old.root) && after.equals(now.root);
}

const fromHex = (text) => Buffer.from(hexOf(32)(text), "hex");

const keysIn = (rows, name, key) => new Map(rows.map((row) => [string(row[name]), fromHex(row[key])]));

/** The policy of the committee that a genesis or an era file names. */
const policyIn = (content, cluster, origin) => new Policy(origin, fromHex(content.log_key), content.nodes.map((n) =>
  ({ name: n.name, keyName: `${cluster}/${n.name}`, key: fromHex(n.cosigner_key), url: n.api_address })), content.cosigners);

/**
 * The file that founded a cluster, signed by each of its nodes. All other trust follows from it.
 *
 * The file can have a line for each era since (tallyvault genesis follow). These eras are trusted as the genesis is.
 *
 * A genesis of release v0.1.0 has no recovery keys (isE62c18a4). It verifies receipts, but takes no commands.
 */
export class Genesis {
  /** @param {Buffer | string} file */
  constructor(file) {
    const [text, ...eras] = splitEras(file.toString());
    this.envelope = Envelope.parse(text);
    if (this.envelope.payloadType !== GENESIS_TYPE) throw new TallyvaultError(`payload type ${this.envelope.payloadType} is not a genesis`);
    this.hash = sha256(this.envelope.payload).toString("hex");
    this.cluster = this.hash.slice(0, 32);
    this.origin = this.cluster + "/0";
    try {
      this.content = strictJSON(this.envelope.payload);
      this.nodeKeys = keysIn(this.content.nodes, "name", "node_key");
      this.isE62c18a4 = !this.content.nodes.some((node) => "recovery_key" in node);
      this.recoveryKeys = this.isE62c18a4 ? new Map() : keysIn(this.content.nodes, "name", "recovery_key");
      this.policy = policyIn(this.content, this.cluster, this.origin);
    } catch (error) {
      throw new TallyvaultError(`genesis: ${error.message}`);
    }
    for (const [name, key] of this.nodeKeys) {
      if (!this.envelope.signedBy(key)) throw new TallyvaultError(`genesis is not signed by node ${name}`);
    }
    if (this.envelope.signatures.length !== this.nodeKeys.size) {
      throw new TallyvaultError("genesis has signatures of keys that are not its nodes");
    }
    if (eras.length > 0 && this.isE62c18a4) {
      throw new TallyvaultError("the genesis file has eras, but its genesis is of release v0.1.0, which has none");
    }
    this.eras = eras.map((line) => new Era(line));
    this.eras.forEach((era, i) => {
      const before = i > 0 ? this.eras[i - 1].policy.origin : this.origin;
      if (era.previous !== before) throw new TallyvaultError(`era ${era.number} in the genesis file does not follow ${before}`);
    });
  }

  /**
   * Reads a genesis file; hash is its SHA-256 in hex, if you got it from another source.
   * @param {string} file @param {string} [hash]
   */
  static load(file, hash) {
    const genesis = new Genesis(readLimited(file, MAX_FILE));
    if (hash !== undefined && genesis.hash !== hash) throw new TallyvaultError(`${file} is the genesis ${genesis.hash}, not ${hash}`);
    return genesis;
  }

  /** Raises an error if this file cannot send to the cluster of this genesis. @returns {void} */
  checkCurrent() {
    if (!this.isE62c18a4) return;
    throw new TallyvaultError(`the genesis of cluster ${this.cluster} was written by release v0.1.0. It is not corrupt, and its receipts `
      + "still verify. To send readings, carry the cluster into a new one and give the new genesis: run tallyvault migrate --help");
  }

  // Deprecated

  /** @deprecated Use the witnesses of policy, or History for the present committee. @returns {string[]} */
  get urls() {
    return this.policy.witnesses.map((witness) => witness.url);
  }
}

/** The genesis in a file, and the eras behind it. Only a file with eras must have the genesis in one line. */
function splitEras(file) {
  const [first, ...rest] = file.split("\n");
  const eras = rest.filter((line) => line.trim() !== "");
  return eras[0]?.trimStart().startsWith('{"payloadType"') ? [first, ...eras] : [file];
}

/**
 * The file of a new era: new nodes continue the journal of a committee that lost most of its disks.
 *
 * All new nodes have signed it, and the recovery keys of the old nodes that it names (signers).
 */
export class Era {
  /** @param {Buffer | string} file */
  constructor(file) {
    this.envelope = Envelope.parse(file);
    if (this.envelope.payloadType !== ERA_TYPE) throw new TallyvaultError(`payload type ${this.envelope.payloadType} is not an era file`);
    try {
      const content = strictJSON(this.envelope.payload);
      const cluster = hexOf(16)(content.cluster);
      const before = string(content.previous);
      this.number = Number(decimal(content.number));
      this.id = `${this.number}-${sha256(this.envelope.payload).toString("hex")}`;
      this.previous = `${cluster}/${before === FIRST_ERA ? "0" : before}`; // the origin of the era before
      this.start = Number(decimal(content.start.size));
      this.beganMs = integer(content.created_at);
      this.checkpoint = Buffer.from(string(content.checkpoint));
      this.policy = policyIn(content, cluster, `${cluster}/${this.id}`);
      this.nodeKeys = keysIn(content.nodes, "name", "node_key");
      this.recoveryKeys = keysIn(content.nodes, "name", "recovery_key");
      this.signers = keysIn(content.recovery_signers ?? [], "node", "recovery_key");
      check(this.number === Number(before.split("-")[0]) + 1, before, `era ${this.number} cannot follow ${quoted(before)}`);
    } catch (error) {
      throw new TallyvaultError(`era file: ${error.message}`);
    }
    const signers = [...this.nodeKeys.values(), ...this.signers.values()];
    const { signatures } = this.envelope;
    if (signatures.length !== signers.length || !signers.every((key, i) => signatures[i].keyid === keyId(key) && this.envelope.signedBy(key))) {
      throw new TallyvaultError(`the file of era ${this.number} is not signed by exactly the keys that it names`);
    }
  }
}

/** A receipt that was final, and whose leaf was lost in a recovery. */
export class Lost extends EvidenceError {}

const CHAIN_HEADER = "tallyvault-policy-chain v1\n";

/**
 * All policies of the committee since the genesis, with a proof of each change. The size of a
 * checkpoint determines its policy.
 *
 * Each change has two receipt files. The first proves the decision; its checkpoint is cosigned by
 * the old committee, the new committee and the new node. The second proves that the change took
 * effect; its checkpoint is later and cosigned by the new committee.
 *
 * A new era has one receipt file, with the era file as its leaf, and the proof that its checkpoint
 * continues the last final one of the era before.
 */
export class History {
  #recoveryKeys;
  #ended = new Map(); // origin of the era before: the era
  /** @type {number[]} of the steps of the chain that begin an era */
  #eraOffsets = [];

  /** @param {Genesis} genesis @param {Buffer} chain */
  constructor(genesis, chain = Buffer.from(CHAIN_HEADER)) {
    this.terms = [{ from: 0, policy: genesis.policy }];
    this.nodeKeys = genesis.nodeKeys;
    this.#recoveryKeys = genesis.recoveryKeys;
    this.era = FIRST_ERA;
    this.chain = chain;
    const received = new Set(genesis.eras.map((era) => era.id));
    let change = 0n;
    steps(chain).forEach(({ offset, decided, effective, file, hashes }, i) => {
      if (file) this.#eraOffsets.push(offset);
      try {
        if (file) this.#followEra(file, hashes, received);
        change = file ? 0n : this.#follow(change, decided, effective);
      } catch (error) {
        throw new EvidenceError(PART.policy, `chain: step ${i + 1}: ${error.message}`);
      }
    });
    for (const era of genesis.eras) {
      if (era.previous === this.terms.at(-1).policy.origin) this.#enter(era);
    }
  }

  /** The number of the newest era. */
  get eraNumber() {
    return this.#ended.size;
  }

  /** The id of each era after the first one, and the number of leaves that it has kept. @returns {[string, number][]} */
  get recoveries() {
    return [...this.#ended.values()].map((era) => [era.id, era.start]);
  }

  #follow(last, decided, effective) {
    const { from, policy: before } = this.terms.at(-1);
    const decision = verifyProof(before, decided);
    const pending = policyReceipt(decision, "pending");
    check(decision.index >= from && pending.decided === String(decision.index) && pending.previous === before.hash, pending,
      "the decision does not refer to the previous policy");
    const cluster = before.origin.split("/")[0];
    const after = new Policy(before.origin, before.logKey, pending.nodes.map((n) =>
      ({ name: n.node, keyName: `${cluster}/${n.node}`, key: fromHex(n.cosigner_key), url: n.api_address })), pending.cosigners);
    check(after.hash === pending.policy, after, "the hash of the policy differs from the one in its receipt");
    const { cosigners } = after.verify(parseProof(decided).note);
    for (const { name } of after.witnesses) {
      const joins = !before.witnesses.some((w) => w.name === name);
      check(!joins || cosigners.includes(name), cosigners, `the transition is not cosigned by the new node ${name}`);
    }
    const effect = verifyProof(after, effective);
    const effected = policyReceipt(effect, "effective");
    const transition = decision.checkpoint;
    const same = ["change", "decided", "previous", "policy"].every((name) => effected[name] === pending[name]);
    check(same && effected.transition?.size === String(transition.size) && effected.transition.root === transition.root.toString("hex")
      && effect.index >= transition.size && decimal(pending.change) > last, effected, "the receipt of the effect does not match the decision and the transition");
    this.terms.push({ from: effect.index + 1, policy: after });
    this.nodeKeys = keysIn(pending.nodes, "node", "node_key");
    // A cluster of v0.1.0 has no recovery keys, so no era can follow it.
    if (this.#recoveryKeys.size > 0) this.#recoveryKeys = keysIn(pending.nodes, "node", "recovery_key");
    return decimal(pending.change);
  }

  /** Verifies a step into a new era. An era that the owner of the genesis file received by hand needs no recovery keys. */
  #followEra(file, hashes, received) {
    const { from, policy: before } = this.terms.at(-1);
    const { leaf } = parseProof(file);
    check(leaf[0] === 4, leaf, "the leaf is no era file");
    const era = new Era(leaf.subarray(1));
    check(leaf.subarray(1).equals(Buffer.from(era.envelope.json())) && era.previous === before.origin, era, `era ${era.number} does not follow ${before.origin}`);
    const { checkpoint: last } = before.verify(era.checkpoint);
    check(from <= last.size && last.size <= era.start, last, "the last checkpoint of the era before is not about its last committee");
    const known = [...era.signers].every(([node, key]) => this.#recoveryKeys.get(node)?.equals(key));
    check(received.has(era.id) || (known && 2 * era.signers.size > this.#recoveryKeys.size), era,
      `the recovery keys under era ${era.number} are not those of most nodes before it`);
    const first = verifyProof(era.policy, file);
    check(first.index === era.start && isSameTree(hashes, last, first.checkpoint), first, `era ${era.number} does not continue the journal of the era before`);
    this.#enter(era);
  }

  #enter(era) {
    this.#ended.set(era.previous, era);
    this.terms.push({ from: era.start + 1, policy: era.policy });
    Object.assign(this, { nodeKeys: era.nodeKeys, era: era.id });
    this.#recoveryKeys = era.recoveryKeys;
  }

  /** The number of policies that one era has had. */
  countTerms(origin) {
    return this.terms.filter((term) => term.policy.origin === origin).length;
  }

  /** The newest policy. @returns {Policy} */
  get policy() {
    return this.terms[this.terms.length - 1].policy;
  }

  /** The number of changes of the policy in the newest era. @returns {number} */
  get changes() {
    return this.countTerms(this.policy.origin) - 1;
  }

  /** The addresses of the newest members. @returns {string[]} */
  get urls() {
    return this.policy.witnesses.map((member) => member.url);
  }

  /** The chain without the eras after this one. @param {number} eraNumber @returns {Buffer} */
  chainUntil(eraNumber) {
    return this.chain.subarray(0, this.#eraOffsets[eraNumber]);
  }

  /** Verifies a signed note with the policy for its era and size. @param {Buffer} note */
  verify(note) {
    const { origin, size } = readCheckpoint(note);
    // The end of an era may be lost. So it can have larger checkpoints than the beginning of the next one.
    const own = this.terms.filter((term) => term.policy.origin === origin);
    const terms = own.length > 0 ? own : this.terms;
    return (terms.filter((term) => term.from <= size).at(-1) ?? terms[0]).policy.verify(note);
  }

  /** Raises Lost if a later era does not have a leaf that a checkpoint includes. @param {number} index @param {Checkpoint} checkpoint */
  checkKept(index, checkpoint) {
    const era = this.#ended.get(checkpoint.origin);
    if (era && index >= era.start) throw new Lost(PART.index, `leaf ${index} was final, lost in the recovery of ${utc(era.beganMs)}`);
    if (era && index >= readCheckpoint(era.checkpoint).size) { // the new era may have another leaf there
      throw new Lost(PART.index, `leaf ${index} was final, perhaps lost in the recovery of ${utc(era.beganMs)}: download its receipt again`);
    }
  }
}

const MAX_PINS_FILE = 1 << 20;

/** The signed pins of the nodes, also in a file beside the chain file. They save a request, and are verified before each use. */
class SavedPins {
  /** @type {string | null} */
  #file;
  /** @type {Map<string, unknown>} node: its envelope */
  #signed;

  /** @param {string | null} chainFile */
  constructor(chainFile) {
    const isSpecial = chainFile && fs.existsSync(chainFile) && !fs.statSync(chainFile).isFile();
    this.#file = chainFile && !isSpecial ? `${chainFile}.pins` : null;
    this.#signed = new Map(this.#stored());
  }

  /** @returns {[string, unknown][]} */
  #stored() {
    try {
      if (this.#file && fs.statSync(this.#file).isFile()) return Object.entries(JSON.parse(String(readLimited(this.#file, MAX_PINS_FILE))));
    } catch { /* missing or damaged: the client requests the pins again */ }
    return [];
  }

  /** @returns {string[]} */
  texts() {
    return [...this.#signed.values()].map((envelope) => JSON.stringify(envelope));
  }

  /**
   * Replaces the pins of a node, and drops those of former members.
   * @param {string} node @param {string} text @param {Map<string, Buffer>} members @returns {void}
   */
  put(node, text, members) {
    const envelope = JSON.parse(text);
    this.#signed.set(node, envelope);
    if (!this.#file) return;
    const stored = this.#stored().filter(([name]) => members.has(name));
    try {
      writeAtomically(this.#file, Buffer.from(JSON.stringify(Object.fromEntries([...stored, [node, envelope]]))));
    } catch { /* the client also works without the file */ }
  }
}

/** @type {WeakMap<Committee, SavedPins>} */
const savedPins = new WeakMap();

/** The newest committee that a client knows. All its connections share it, so no node can hide a change that another one has proven. */
export class Committee {
  #genesis;
  #checkLeave;
  /** @type {string | null} */
  #file;

  /**
   * @param {Genesis} genesis
   * @param {() => Promise<void>} checkLeave raises an error if the client must stay in its era
   * @param {{chainFile?: string}} options chainFile keeps the verified chain for the next start
   */
  constructor(genesis, checkLeave = async () => {}, { chainFile } = {}) {
    this.#genesis = genesis;
    this.#checkLeave = checkLeave;
    this.#file = chainFile ? path.resolve(chainFile) : null;
    savedPins.set(this, new SavedPins(this.#file));
    this.history = new History(genesis);
    this.recall();
  }

  /**
   * Verifies a policy chain and follows it if it is newer. The highest era wins; of two with the same number, never the second.
   * @param {Buffer | string} chain @returns {Promise<void>}
   */
  async learn(chain) {
    const now = this.#verify(Buffer.from(chain));
    const later = this.recall();
    if (now.eraNumber < this.history.eraNumber) return;
    this.#checkAgrees(now, this.history);
    try {
      this.#adoptChanges(now);
      if (now.eraNumber > this.history.eraNumber) await this.#enterEra(now, later);
    } finally {
      this.#remember();
    }
  }

  /**
   * Adopts the changes of this era that the chain file proves.
   * @returns {History | null} the file's history if it leads into a later era
   */
  recall() {
    const stored = this.#stored();
    if (!stored) return null;
    this.#adoptChanges(stored);
    return stored.eraNumber > this.history.eraNumber ? stored : null;
  }

  /** @param {Buffer} chain @returns {History} */
  #verify(chain) {
    return chain.equals(this.history.chain) ? this.history : new History(this.#genesis, chain);
  }

  /** @param {History} now @param {History} known @returns {void} */
  #checkAgrees(now, known) {
    try {
      checkContinues(now, known);
    } catch (error) {
      if (!(error instanceof TallyvaultError) || !this.#stored()) throw error;
      throw new TallyvaultError(`${error.message} (the known chain is in ${this.#file})`);
    }
  }

  /** Follows a chain up to the end of the current era. @param {History} now @returns {void} */
  #adoptChanges(now) {
    const { eraNumber } = this.history;
    const inEra = now.eraNumber > eraNumber ? this.#verify(now.chainUntil(eraNumber)) : now;
    if (isLonger(inEra, this.history)) this.history = inEra;
  }

  /** @param {History} now @param {History | null} remembered @returns {Promise<void>} */
  async #enterEra(now, remembered) {
    if (remembered) this.#checkAgrees(now, remembered);
    const known = this.history;
    await this.#checkLeave();
    if (this.history !== known) return this.learn(now.chain); // another request has brought a chain meanwhile
    this.history = remembered && isLonger(remembered, now) ? remembered : now;
  }

  /** @returns {History | null} the history in the chain file, unless the file is missing, damaged, or contradicts the known history */
  #stored() {
    try {
      if (!this.#file || !fs.statSync(this.#file).isFile()) return null;
      const stored = this.#verify(chainIn(readLimited(this.#file, MAX_CHAIN)));
      checkContinues(stored, this.history);
      return stored;
    } catch {
      return null;
    }
  }

  /** Writes the chain file, unless it has a chain that is as new. @returns {void} */
  #remember() {
    if (!this.#file || this.history.chain.length === CHAIN_HEADER.length) return;
    const stored = this.#stored();
    if (stored && !isLonger(this.history, stored)) return;
    try {
      const exists = fs.existsSync(this.#file);
      const file = exists ? fs.realpathSync(this.#file) : this.#file;
      if (!stored && exists) {
        if (!fs.statSync(file).isFile()) return; // a directory or a device
        fs.renameSync(file, `${file}.unusable`); // it may be another file, named by mistake
      }
      writeAtomically(file, this.history.chain);
    } catch { /* the client also works without the file */ }
  }
}

/**
 * The order of histories: a later era is newer than any change of an earlier one.
 * @param {History} a @param {History} b @returns {boolean}
 */
function isLonger(a, b) {
  return a.eraNumber === b.eraNumber ? a.changes > b.changes : a.eraNumber > b.eraNumber;
}

/**
 * Rejects a history of another recovery, and a longer one that lacks a known change.
 * @param {History} now @param {History} known @returns {void}
 */
function checkContinues(now, known) {
  if (known.recoveries.slice(0, now.eraNumber).some(([era], i) => era !== now.recoveries[i][0])) {
    throw new TallyvaultError(`leads into era ${now.era}, but this program follows ${known.era}: ask the committee which one counts`);
  }
  if (!isLonger(now, known)) return;
  const theirs = new Set(now.terms.map(({ from, policy }) => `${from} ${policy.hash}`));
  if (known.terms.slice(-1 - known.changes).every(({ from, policy }) => theirs.has(`${from} ${policy.hash}`))) return;
  // The keys or the sheets of nodes that have left may have signed it.
  if (now.eraNumber > known.eraNumber) {
    throw new TallyvaultError(`leads into era ${now.era}, which leaves out a change of the committee: if it is right, give the new genesis file`);
  }
  throw new TallyvaultError("has a policy chain that contradicts a proven change of the committee: ask the committee which one counts");
}

/**
 * Replaces a file. After a crash it has the old or the new content.
 * @param {string} file @param {Buffer} data @returns {void}
 */
function writeAtomically(file, data) {
  const temporary = `${file}.${crypto.randomBytes(4).toString("hex")}`;
  const descriptor = fs.openSync(temporary, "wx", 0o644); // a chain is public
  try {
    fs.writeFileSync(descriptor, data);
    fs.fsyncSync(descriptor);
    fs.renameSync(temporary, file);
  } finally {
    fs.closeSync(descriptor);
    fs.rmSync(temporary, { force: true });
  }
  syncDirectory(file);
}

function steps(chain) {
  if (!chain.subarray(0, CHAIN_HEADER.length).equals(Buffer.from(CHAIN_HEADER))) {
    throw new EvidenceError(PART.policy, "chain: not a policy chain of this version");
  }
  const found = [];
  for (let at = CHAIN_HEADER.length; at < chain.length;) {
    const offset = at;
    const end = chain.indexOf(10, at);
    const line = chain.subarray(at, end < 0 ? chain.length : end).toString("latin1");
    const [, kind, first, second] = /^(step|era) (\d{1,7}) (\d{1,7})$/.exec(line) ?? [];
    if (kind === undefined) throw new EvidenceError(PART.policy, `chain: ${quoted(line)} is not a step line`);
    const middle = end + 1 + Number(first);
    at = middle + Number(second) * (kind === "era" ? HASH_LINE : 1);
    if (at > chain.length) throw new EvidenceError(PART.policy, "chain: cut off");
    const [file, rest] = [chain.subarray(end + 1, middle), chain.subarray(middle, at)];
    found.push(kind === "era" ? { offset, file, hashes: hashLines(rest) } : { offset, decided: file, effective: rest });
  }
  return found;
}

const HASH_LINE = 45; // bytes of a line with a hash in base64

function hashLines(text) {
  return parsePart(PART.policy, () => {
    const lines = text.toString("latin1").split("\n");
    check(lines.pop() === "" && lines.length * HASH_LINE === text.length && lines.length <= 96, lines, "chain: not one hash in each line, or too many");
    return lines.map(hash32);
  });
}

function policyReceipt(receipt, standing) {
  const body = receipt.body;
  return check(body?.kind === "policy" && body.standing === standing, body, `leaf ${receipt.index} is not a policy receipt with standing ${standing}`);
}

/** A node that is not in the genesis. It may have joined the committee later. */
export class UnknownNode extends TallyvaultError {}

const PINS = { ...strings("cluster", "node"), pins: [isString], issued_at: Number.isInteger, expires_at: Number.isInteger };

/**
 * Verifies the pins of a node: the list of its TLS keys, signed with its node key.
 *
 * Pins that are not valid yet mean that this clock is behind, which is no reason to reject them;
 * only expired pins are rejected. Unknown members are ignored.
 * @param {string} text @param {string} cluster @param {Map<string, Buffer>} nodeKeys @param {number} nowMs
 */
export function verifyPins(text, cluster, nodeKeys, nowMs) {
  const envelope = Envelope.parse(text);
  let pins;
  try {
    pins = lenientJSON(envelope.payload, () => PINS);
    check(envelope.payloadType === PINS_TYPE && Object.keys(PINS).every((name) => name in pins), pins, "not a list of pins");
    check(pins.pins.length >= 1 && pins.pins.length <= 4 && pins.pins.every(hexOf(32)), pins, "it needs 1 to 4 pins");
    integer(pins.expires_at);
  } catch (error) {
    throw new TallyvaultError(`pins: ${error.message}`);
  }
  if (pins.cluster !== cluster) throw new TallyvaultError(`pins are for cluster ${pins.cluster}, not ${cluster}`);
  const key = nodeKeys.get(pins.node);
  if (!key) throw new UnknownNode(`pins are for node ${pins.node}, which is not in the committee`);
  if (envelope.signatures.length !== 1 || !envelope.signedBy(key)) throw new TallyvaultError(`pins of node ${pins.node} need exactly one signature, by its node key`);
  if (nowMs > pins.expires_at + 600_000) {
    throw new TallyvaultError(`pins of node ${pins.node} ended ${utc(pins.expires_at)}; this machine's clock says ${utc(nowMs)}`);
  }
  return pins;
}

const utc = (ms) => new Date(ms).toISOString().replace(/\.\d+Z$/, "Z");

// ---------------------------------------------------------------------------
// Network: authenticated nodes, retries with a time limit

const MAX_DRIFT_MS = 1000; // by which the wall clock and the monotonic clock may move apart before a correction ends

/** Unlike performance.now, this clock is the same for all processes of a machine. @returns {number} */
const monotonicMs = () => Number(process.hrtime.bigint() / 1_000_000n);

/**
 * Reports whether the wall clock was set between two values of Clock._originMs.
 * @param {number | undefined} originMs
 * @param {number | undefined} laterOriginMs
 * @returns {boolean}
 */
function movedApart(originMs, laterOriginMs) {
  if (originMs === undefined || laterOriginMs === undefined) return false;
  return Math.abs(laterOriginMs - originMs) > MAX_DRIFT_MS;
}

/**
 * The clock of this machine, corrected by the time of the cluster.
 *
 * A correction ends when the wall clock and the monotonic clock move apart, as after a step by NTP or a suspend.
 */
export class Clock {
  #read;
  #monotonic;
  #correctionMs = 0;
  /** @type {number | undefined} */
  #correctedOriginMs;

  /**
   * @param {() => number} read unix milliseconds
   * @param {() => number} [monotonic] milliseconds; a clock with its own read and without this keeps its correction
   */
  constructor(read = Date.now, monotonic = read === Date.now ? monotonicMs : undefined) {
    this.#read = read;
    this.#monotonic = monotonic;
  }

  /** The wall time at which the monotonic clock was zero. @returns {number | undefined} */
  get _originMs() {
    return this.#monotonic ? Math.floor(this.#read() - this.#monotonic()) : undefined;
  }

  /** @returns {number} */
  get correctionMs() {
    return movedApart(this.#correctedOriginMs, this._originMs) ? 0 : this.#correctionMs;
  }

  /** @param {number} correctionMs */
  set correctionMs(correctionMs) {
    this.#correctionMs = correctionMs;
    this.#correctedOriginMs = this._originMs;
  }

  nowMs() {
    return this.localMs() + this.correctionMs;
  }

  localMs() {
    return Math.floor(this.#read());
  }

  correct(clusterNowMs) {
    this.correctionMs += clusterNowMs - this.nowMs();
  }
}

const LEAST_RATE = 2; // bytes a millisecond, as in the nodes and the Go client
const STEP = 16 << 10; // bytes of one write
const MAX_UNSENT = 256 << 10; // of a request that may still be on their way when the last write ends
const MAX_IDLE_MS = 80_000; // of a kept connection; a node closes it after 90 s
const PROBE_MS = 15_000; // between the probes of an idle connection, which also keep it in the tables of NAT
const MAX_CONNECTIONS = 6; // to one node
const WORTH_PACKING = 1024; // bytes
const MAX_TIMER_MS = 2 ** 31 - 1;

/** A timeout or deadline that the caller has not given. A transfer that moves can outlast it. */
class DefaultTime extends Number {}

/**
 * For this library only: marks a time as a default. With an origin, it does so only if that is a default.
 * @param {number} ms @param {number} [origin] the time from which it is computed @returns {number}
 */
export function _asDefault(ms, origin) {
  return origin === undefined || _isDefault(origin) ? /** @type {any} */ (new DefaultTime(ms)) : ms;
}

/** For this library only. @param {unknown} time @returns {boolean} */
export const _isDefault = (time) => time instanceof DefaultTime;

/**
 * The time limit of one transfer. It begins with its patience: the timeout, or less if the deadline is near. Each byte adds the time
 * that it takes at the least rate, up to the patience. So a transfer fails only if it stands still, or stays below that rate.
 * But it never outlasts a timeout or deadline that the caller has given.
 */
class TimeLimit {
  #abort = new AbortController();
  #timeoutMs;
  #patienceMs;
  #graceMs = 0;
  #ends = 0;
  #latest;
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  #onMove;
  signal = this.#abort.signal;

  /** @param {number} timeoutMs @param {number} deadline of the call @param {(count: number) => void} onMove */
  constructor(timeoutMs, deadline, onMove = () => {}) {
    this.#timeoutMs = timeoutMs;
    this.#patienceMs = Math.min(timeoutMs, Math.max(0, Math.ceil(deadline - performance.now())));
    this.#latest = Math.min(...[_asDefault(performance.now() + timeoutMs, timeoutMs), deadline].filter((time) => !_isDefault(time)));
    this.#onMove = onMove;
    this.begin();
  }

  /**
   * Begins the next part of an exchange. The system hides the progress of the last bytes of an upload, so their time is granted in advance.
   * @returns {void}
   */
  begin(upload = 0) {
    this.#graceMs = Math.min(upload, MAX_UNSENT) / LEAST_RATE;
    this.#endAt(Infinity);
  }

  /** From now on a default deadline no longer limits the time that bytes can earn. @returns {void} */
  beginAnswer() {
    this.begin();
    this.#patienceMs = this.#timeoutMs;
  }

  /** @param {number} count @returns {void} */
  moved(count) {
    this.#endAt(this.#ends + count / LEAST_RATE);
    this.#onMove(count);
  }

  /** @param {number} time @returns {void} */
  #endAt(time) {
    const now = performance.now();
    this.#ends = Math.min(time, now + this.#patienceMs + this.#graceMs, this.#latest);
    this.end();
    this.#timer = setTimeout(() => this.#abort.abort(), Math.min(Math.max(this.#ends - now, 0), MAX_TIMER_MS)).unref();
  }

  /** @returns {void} */
  end() {
    clearTimeout(this.#timer);
  }
}

/** @param {{host: string, port: number}} place @returns {string} */
const authorityOf = ({ host, port }) => `${net.isIPv6(host) ? `[${host}]` : host}:${port}`;

/** Whether a network such as 10.0.0.0/8, or a single address, contains a host. @param {string} network @param {string} host @returns {boolean} */
function isWithin(network, host) {
  const family = net.isIPv6(host) ? "ipv6" : "ipv4";
  const [address, bits = family === "ipv6" ? 128 : 32] = network.split("/");
  const list = new net.BlockList();
  try {
    list.addSubnet(address, Number(bits), family);
    return list.check(host, family);
  } catch {
    return false; // a name, or the other family
  }
}

/** Whether a host is this machine, or NO_PROXY lists it: by name, domain, address or network. @param {{host: string, port: number}} place @returns {boolean} */
function isExempt({ host, port }) {
  const listed = (process.env.NO_PROXY || process.env.no_proxy || "").toLowerCase().split(",");
  const entries = listed.map((entry) => entry.trim().replace(new RegExp(`:${port}$`), "").replace(/^\[|\]$/g, "")).filter(Boolean);
  const matches = (/** @type {string} */ entry) => ["*", host].includes(entry) || host.endsWith(`.${entry.replace(/^[*.]+/, "")}`) || isWithin(entry, host);
  return host === "localhost" || ["127.0.0.0/8", "::1", ...entries].some(matches);
}

/**
 * Waits for an event of a socket, and destroys the socket if the signal comes first.
 * @template {net.Socket} S
 * @param {S} socket @param {string} event @param {AbortSignal} signal @returns {Promise<S>}
 */
function opened(socket, event, signal) {
  return new Promise((resolve, reject) => {
    const timeOut = () => socket.destroy(new Error("no connection in time"));
    signal.addEventListener("abort", timeOut, { once: true });
    socket.on("error", reject).once(event, () => resolve(socket));
    if (signal.aborted) timeOut();
  });
}

/** The proxy that HTTPS_PROXY names. It only passes the node's TLS through. */
class HttpProxy {
  #url;
  #place;

  /** @param {{host: string, port: number}} place @returns {string | null} */
  static settingFor(place) {
    const setting = process.env.HTTPS_PROXY || process.env.https_proxy;
    return setting && !isExempt(place) ? setting : null;
  }

  /** @param {string} setting */
  constructor(setting) {
    try {
      this.#url = new URL(setting.includes("://") ? setting : `http://${setting}`);
    } catch { /* no URL: handled below */ }
    const defaultPort = { "http:": 80, "https:": 443 }[this.#url?.protocol];
    if (!defaultPort) throw new TallyvaultError("HTTPS_PROXY must be an http:// or https:// URL. Correct it, or add this host to NO_PROXY");
    this.#place = { host: this.#url.hostname.replace(/^\[|\]$/g, ""), port: Number(this.#url.port || defaultPort) };
    this.name = `the proxy ${this.#url.protocol}//${authorityOf(this.#place)}`; // without a password
  }

  /**
   * Throws a TallyvaultError if only people can end the failure.
   * @param {{host: string, port: number}} target @param {AbortSignal} signal @returns {Promise<net.Socket>}
   */
  async tunnel(target, signal) {
    const socket = this.#url.protocol === "https:" ? await this.#withTls(signal) : await opened(net.connect(this.#place), "connect", signal);
    const headers = { Host: authorityOf(target), Connection: "keep-alive" };
    if (this.#url.username) {
      headers["Proxy-Authorization"] = `Basic ${Buffer.from(querystring.unescape(`${this.#url.username}:${this.#url.password}`)).toString("base64")}`;
    }
    const status = await new Promise((resolve, reject) => {
      const request = http.request({ createConnection: () => socket, method: "CONNECT", path: headers.Host, headers });
      request.on("connect", (response) => resolve(response.statusCode)).on("error", reject).end();
    });
    if (status === 200) return socket;
    socket.destroy();
    if (![403, 405, 407].includes(status)) throw new Error(`it answered ${status}`);
    const step = status === 407 ? "give user and password in HTTPS_PROXY" : "ask for access to this address";
    throw new TallyvaultError(`${this.name} answered ${status}; ${step}, or add this host to NO_PROXY`);
  }

  /** @param {AbortSignal} signal @returns {Promise<tls.TLSSocket>} */
  #withTls(signal) {
    const socket = tls.connect({ ...this.#place, servername: serverNameOf(this.#place), rejectUnauthorized: true });
    return opened(socket, "secureConnect", signal).catch((error) => {
      if (!socket.authorizationError) throw error;
      throw new TallyvaultError(`the certificate of ${this.name} is not trusted (${error.message}); name its authority in NODE_EXTRA_CA_CERTS`);
    });
  }
}

/** @param {{host: string}} place @returns {string} */
const serverNameOf = ({ host }) => (net.isIP(host) ? "" : host);

/** An HTTPS agent that checks the TLS key of a server before it sends a request. */
class PinnedAgent extends https.Agent {
  /** @type {() => Promise<tls.TLSSocket>} */
  #open;

  constructor(open) {
    super({ keepAlive: true, keepAliveMsecs: PROBE_MS, timeout: MAX_IDLE_MS, maxSockets: MAX_CONNECTIONS });
    this.#open = open;
  }

  createConnection(_options, callback) {
    this.#open().then((socket) => callback(null, socket), (error) => {
      callback(error);
      // The agent would leave the requests in its queue there until their timeouts.
      for (const request of Object.values(this.requests).flat()) request?.destroy().emit("error", error);
    });
  }
}

const MAX_ANSWER = 64 << 20; // unpacked
const MAX_PADDING = 256 << 10;
const CHAIN_PAUSE_MS = 5_000; // between two requests for the chain of one address, unless a hint has proven true

/**
 * @typedef {{status: number, body: Buffer, retryAfterMs: number, dateMs: number, headers: http.IncomingHttpHeaders, socket: net.Socket}} Answer
 * @typedef {{body?: string, headers?: Record<string, string>, deadline?: number}} RequestOptions
 * @typedef {{proxy: HttpProxy | null, share: number}} Way to a node, with the share of the time that connecting may take
 * @typedef {{era: string, node: string}} Signer a member that has signed pins
 */

/** The API of one node, over connections with a pinned TLS key. */
class Node {
  #place;
  #genesis;
  #committee;
  #clock;
  #timeoutMs;
  #pins = new Map(); // pin: its expiry
  /** @type {Signer | undefined} of the pins */
  #signer;
  /** @type {WeakMap<net.Socket, Signer | undefined>} of each connection's pin; a load balancer leads to several */
  #signers = new WeakMap();
  #hintPauseEnds = -Infinity;
  /** @type {HttpProxy | null} of the newest connection */
  #proxy = null;
  #isDirectFirst = false; // although HTTPS_PROXY names a proxy
  #wasDirect = false; // whether the last connection that worked went without that proxy
  #unpacks = false; // whether the node has announced that it accepts packed requests
  /** @type {Set<TimeLimit>} of the requests that wait for a connection; the bytes of other transfers count for them */
  #waiting = new Set();
  #agent = new PinnedAgent(() => this.open());

  /** @param {string} url @param {Genesis} genesis @param {Committee} committee @param {Clock} clock @param {number} timeoutMs */
  constructor(url, genesis, committee, clock, timeoutMs) {
    this.#place = hostAndPort(url);
    this.url = url;
    this.#genesis = genesis;
    this.#committee = committee;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Makes one request. It ends at a deadline of performance.now. Every failure of the connection is an Unavailable.
   * @param {string} method @param {string} target @param {RequestOptions} options
   * @returns {Promise<Answer>}
   */
  async request(method, target, { body, headers, deadline = Infinity } = {}) {
    this.#dropFormerMembers();
    const options = { ...this.#place, method, path: target, headers, agent: this.#agent };
    const answer = await this.asUnavailable(this.#send(options, Buffer.from(body ?? ""), deadline));
    await this.followHint(answer.headers, deadline);
    this.checkMember(answer.socket);
    return answer;
  }

  /**
   * Packs a long body if the node can unpack it. An older node at the same address cannot read it, and gets it again.
   * @param {https.RequestOptions} options @param {Buffer} body @param {number} deadline @returns {Promise<Answer>}
   */
  async #send(options, body, deadline) {
    const isPacked = this.#unpacks && body.length >= WORTH_PACKING;
    const headers = isPacked ? { ...options.headers, "Content-Encoding": "gzip" } : options.headers;
    const answer = await this.#exchange(https.request, { ...options, headers }, isPacked ? zlib.gzipSync(body) : body, deadline);
    return isPacked && !this.#unpacks ? this.#send(options, body, deadline) : answer;
  }

  /**
   * @param {typeof http.request} request @param {https.RequestOptions} options @param {Buffer} body @param {number} deadline
   * @returns {Promise<Answer>}
   */
  async #exchange(request, options, body, deadline) {
    const limit = new TimeLimit(this.#timeoutMs, deadline, (count) => this.#shareProgress(limit, count));
    const length = body.length ? { "Content-Length": body.length } : {};
    const outgoing = request({ ...options, headers: { "Accept-Encoding": "gzip", ...length, ...options.headers }, signal: limit.signal });
    this.#waiting.add(limit);
    outgoing.once("socket", () => {
      this.#waiting.delete(limit);
      if (performance.now() < deadline) upload(outgoing, body, limit);
      else outgoing.destroy(new Error("timed out"));
    });
    try {
      const answer = await answerTo(outgoing, limit);
      this.#unpacks = String(answer.headers["accept-encoding"]).includes("gzip");
      return answer;
    } finally {
      this.#waiting.delete(limit);
      limit.end();
    }
  }

  /** @param {TimeLimit} moving @param {number} count @returns {void} */
  #shareProgress(moving, count) {
    if (!this.#waiting.has(moving)) this.#waiting.forEach((limit) => limit.moved(count));
  }

  /**
   * The unpacked body of a response, as it arrives, for a stream of events.
   * @param {http.IncomingMessage} response @returns {Readable}
   */
  bodyOf(response) {
    return unpacked(response);
  }

  /**
   * Reads the node's policy chain if a response claims more changes than are proven. A failure is no error.
   * @param {http.IncomingHttpHeaders} headers nodes up to v1.1.1 state no changes
   * @param {number} deadline @returns {Promise<void>}
   */
  async followHint(headers, deadline = Infinity) {
    const stated = String(headers["tallyvault-policy-changes"]);
    const isProven = () => !/^[0-9]{1,9}$/.test(stated) || Number(stated) <= this.#committee.history.changes;
    if (isProven() || performance.now() < this.#hintPauseEnds) return;
    this.#hintPauseEnds = Infinity; // concurrent requests share this one
    await this.learnChain(deadline).catch(() => {});
    this.#hintPauseEnds = isProven() ? -Infinity : performance.now() + CHAIN_PAUSE_MS;
  }

  /**
   * Passes the server's policy chain to the committee. The chain proves itself, so the server needs no pin and gets no token.
   * @param {number} deadline @returns {Promise<void>}
   */
  learnChain(deadline) {
    return this.asUnavailable(this.#onEitherWay((way) => this.#fetchChain(way, deadline)));
  }

  /** @param {Way} way @param {number} deadline @returns {Promise<void>} */
  async #fetchChain(way, deadline) {
    const { socket } = await this.#connect(way, deadline);
    const document = await this.#fetch("/v1/policy?format=json", socket, deadline).finally(() => socket.destroy());
    if (!isString(document?.chain)) throw new TallyvaultError("has sent no policy chain");
    await this.#committee.learn(document.chain);
  }

  /** Throws Unavailable if a connection leads to a node that has left the committee since. @param {net.Socket} socket @returns {void} */
  checkMember(socket) {
    if (this.#isMember(this.#signers.get(socket))) return;
    socket.destroy();
    throw new Unavailable(`${this.url}: the node has left the committee`);
  }

  /** Closes the kept connections to nodes that have left the committee. @returns {void} */
  #dropFormerMembers() {
    const { sockets, freeSockets } = this.#agent;
    for (const socket of [...Object.values(sockets), ...Object.values(freeSockets)].flat()) {
      if (socket && !this.#isMember(this.#signers.get(socket))) socket.destroy();
    }
  }

  /** @param {Signer | undefined} signer @returns {boolean} */
  #isMember(signer) {
    return signer !== undefined && mayAnswer(this.#committee.history, this.url, signer);
  }

  /**
   * Turns each failure of a connection into an Unavailable.
   * @template T
   * @param {Promise<T>} work @returns {Promise<T>}
   */
  asUnavailable(work) {
    return work.catch((error) => {
      if (error instanceof TallyvaultError) throw new Untrusted(`${this.url} ${error.message}`);
      throw this.failure(error);
    });
  }

  /** @param {any} error of a connection @returns {Unavailable} */
  failure(error) {
    return new Unavailable(`${this.url}${this.#proxy ? ` through ${this.#proxy.name}` : ""}: ${error.message || error.code}`);
  }

  close() {
    this.#agent.destroy();
  }

  /** Returns a connection whose TLS key is pinned. */
  open() {
    return this.#onEitherWay((way) => this.#open(way));
  }

  /**
   * Connects through the proxy or directly, first in the way that worked last.
   * @template T
   * @param {(way: Way) => Promise<T>} connect @returns {Promise<T>}
   */
  async #onEitherWay(connect) {
    const setting = HttpProxy.settingFor(this.#place);
    this.#proxy = null;
    if (!setting) return connect({ proxy: null, share: 1 });
    const first = this.#isDirectFirst;
    const reasons = [];
    let isLasting = false;
    for (const isDirect of [first, !first]) {
      let proxy = null;
      try {
        proxy = isDirect ? null : new HttpProxy(setting);
        const result = await connect({ proxy, share: isDirect === first ? 0.5 : 1 });
        this.#proxy = proxy;
        this.#isDirectFirst = isDirect;
        this.#wasDirect = isDirect;
        return result;
      } catch (error) {
        const way = isDirect ? "directly" : `through ${proxy?.name ?? "a proxy"}`;
        reasons.push(`${way}: ${error.message || error.code}`);
        if (isDirect === this.#wasDirect) isLasting = error instanceof TallyvaultError;
      }
    }
    this.#isDirectFirst = !first; // the other way gets the whole time next
    throw isLasting ? new TallyvaultError(`cannot be reached ${reasons.join("; ")}`) : new Error(reasons.join("; "));
  }

  /** Connects and checks that the TLS key is pinned. If not, it requests the pins first. @param {Way} way */
  async #open(way) {
    const first = await this.#connect(way);
    if (!this.#isPinned(first.pin)) {
      await this.#fetchPins(way, first).catch((error) => {
        first.socket.destroy();
        throw error;
      });
    }
    if (first.socket.writable) return this.#withSigner(first.socket);
    const second = await this.#connect(way); // a server may close after each response
    if (this.#isPinned(second.pin)) return this.#withSigner(second.socket);
    second.socket.destroy();
    throw new TallyvaultError("uses another TLS key for each connection");
  }

  /** Whether this node's pins, or saved ones, contain a TLS key and are still valid. @param {string} pin @returns {boolean} */
  #isPinned(pin) {
    const now = this.#clock.nowMs();
    if ((this.#pins.get(pin) ?? 0) >= now && this.#isMember(this.#signer)) return true;
    for (const text of savedPins.get(this.#committee)?.texts() ?? []) {
      try {
        const pins = this.#verifyPins(text);
        if (!pins.pins.includes(pin) || pins.expires_at < now) continue;
        this.#adopt(pins);
        return true;
      } catch { /* of another node, or outdated */ }
    }
    return false;
  }

  /** @param {string} text */
  #verifyPins(text) {
    const { nodeKeys, terms } = this.#committee.history;
    const pins = verifyPins(text, this.#genesis.cluster, nodeKeys, this.#clock.nowMs());
    checkAddress(this.url, pins.node, terms.at(-1).policy);
    return pins;
  }

  /** @param {{node: string, pins: string[], expires_at: number}} pins @returns {void} */
  #adopt(pins) {
    this.#pins = new Map(pins.pins.map((pin) => [pin, pins.expires_at]));
    this.#signer = { era: this.#committee.history.era, node: pins.node };
  }

  /** @param {tls.TLSSocket} socket @returns {tls.TLSSocket} */
  #withSigner(socket) {
    this.#signers.set(socket, this.#signer);
    return socket;
  }

  /** @param {Way} way @returns {Promise<{socket: tls.TLSSocket, pin: string}>} */
  async #connect({ proxy, share }, deadline = Infinity) {
    const limit = new TimeLimit(share * Math.min(this.#timeoutMs, deadline - performance.now()), deadline);
    try {
      const below = proxy ? await proxy.tunnel(this.#place, limit.signal) : await opened(net.connect(this.#place), "connect", limit.signal);
      below.setNoDelay(true).setKeepAlive(true, PROBE_MS);
      // The pin replaces the certificate chain.
      const socket = tls.connect({ socket: below, servername: serverNameOf(this.#place), rejectUnauthorized: false, minVersion: "TLSv1.2" });
      await opened(socket, "secureConnect", limit.signal);
      return { socket, pin: pinOf(socket) }; // read it now: Node.js 20 returns the certificate only once
    } finally {
      limit.end();
    }
  }

  /** Requests the signed pins over the same connection. They must contain its TLS key. */
  async #fetchPins(way, { socket, pin: shown }) {
    const suspect = way.proxy ? `: ${way.proxy.name} may open TLS, so ask for an exception for this address` : "";
    const { nodes } = await this.#fetch("/v1/nodes", socket).catch((error) => {
      throw error instanceof Refused ? new TallyvaultError(error.message + suspect) : error;
    });
    const stated = nodes.find((n) => n.pins);
    if (!stated) throw new TallyvaultError(`has no signed pins for its TLS key${suspect}`);
    const text = JSON.stringify(stated.pins);
    let pins;
    try {
      pins = this.#verifyPins(text);
    } catch (error) {
      if (!(error instanceof UnknownNode)) throw error;
      // It joined or moved later: the policy chain proves that it is in the committee.
      await this.#fetchChain(way, Infinity);
      pins = this.#verifyPins(text);
    }
    if (!pins.pins.includes(shown)) throw new TallyvaultError(`uses a TLS key that node ${pins.node} has not signed${suspect}`);
    this.#adopt(pins);
    savedPins.get(this.#committee)?.put(pins.node, text, this.#committee.history.nodeKeys);
  }

  /**
   * Reads a document that proves itself, so the connection needs no pin. It stays open.
   * @param {string} target @param {tls.TLSSocket} socket @param {number} deadline @returns {Promise<any>}
   */
  async #fetch(target, socket, deadline = Infinity) {
    const headers = { Host: authorityOf(this.#place), Connection: "keep-alive" };
    const answer = await this.#exchange(http.request, { createConnection: () => socket, path: target, headers }, Buffer.alloc(0), deadline);
    if (answer.status !== 200) throw problemIn(answer);
    return JSON.parse(answer.body);
  }
}

/** @param {string} url @returns {{host: string, port: number}} */
function hostAndPort(url) {
  try {
    const place = new URL(url);
    if (place.protocol === "https:" && !place.search) return { host: place.hostname.replace(/^\[|\]$/g, ""), port: Number(place.port || 443) };
  } catch { /* no URL: handled below */ }
  throw new TallyvaultError(`${url} is not the https URL of a node`);
}

/**
 * Whether a node of an era is still a member, and the address is not that of another one. An era uses no name twice.
 * @param {History} history @param {string} url @param {Signer} signer @returns {boolean}
 */
function mayAnswer(history, url, { era, node }) {
  if (era !== history.era || !history.nodeKeys.has(node)) return false;
  try {
    checkAddress(url, node, history.policy);
    return true;
  } catch {
    return false;
  }
}

/**
 * At the address of a member, only that member may answer. Otherwise one node could answer for all.
 * Any other address, such as that of a load balancer, may lead to every member.
 * @param {string} url @param {string} node @param {Policy} policy
 */
export function checkAddress(url, node, policy) {
  const place = (address) => new URL(address).href.replace(/\/+$/, ""); // without the default port
  const owner = policy.witnesses.find((w) => place(w.url) === place(url));
  if (owner && owner.name !== node) throw new UnknownNode(`is the address of ${owner.name}, but ${node} answers`);
}

/** SHA-256 of the SubjectPublicKeyInfo in a server's certificate. */
function pinOf(socket) {
  return sha256(socket.getPeerX509Certificate().publicKey.export({ format: "der", type: "spki" })).toString("hex");
}

/**
 * Sends the body of a request step by step, so that its progress counts.
 * @param {http.ClientRequest} outgoing @param {Buffer} body @param {TimeLimit} limit @returns {Promise<void>}
 */
async function upload(outgoing, body, limit) {
  limit.begin(body.length);
  let rest = body;
  for (; rest.length > STEP && !outgoing.destroyed; rest = rest.subarray(STEP)) {
    await new Promise((resolve) => outgoing.write(rest.subarray(0, STEP), resolve));
    limit.moved(STEP);
  }
  outgoing.end(rest.length ? rest : undefined);
}

/**
 * The unpacked body of a response. One that is cut off, damaged or padded ends with an error.
 * @param {http.IncomingMessage} response @param {(count: number) => void} onPacked @returns {Readable}
 */
function unpacked(response, onPacked = () => {}) {
  const coding = (response.headers["content-encoding"] ?? "identity").toLowerCase();
  if (!["identity", "gzip"].includes(coding)) throw new Error(`an answer has the unknown coding ${JSON.stringify(coding.slice(0, 40))}`);
  let idle = 0; // packed bytes without content
  async function* count(/** @type {AsyncIterable<Buffer>} */ parts) {
    for await (const part of parts) {
      onPacked(part.length);
      if (idle > MAX_PADDING) throw new Error("a packed answer is padded");
      idle += part.length;
      yield part;
    }
  }
  async function* content(/** @type {AsyncIterable<Buffer>} */ parts) {
    for await (const part of parts) {
      idle = 0;
      yield part;
    }
  }
  const packed = count(response);
  return Readable.from(content(coding === "gzip" ? pipeline(packed, zlib.createGunzip(), () => {}) : packed), { objectMode: false });
}

/** @param {http.ClientRequest} outgoing @param {TimeLimit} limit @returns {Promise<Answer>} */
function answerTo(outgoing, limit) {
  return new Promise((resolve, reject) => {
    // A request that still waits for its connection reports no abort by itself.
    limit.signal.addEventListener("abort", () => reject(new Error("timed out")), { once: true });
    outgoing.on("error", (error) => reject(limit.signal.aborted ? new Error("timed out") : error));
    outgoing.once("response", (response) => readAnswer(response, limit).then(resolve, (error) => {
      reject(error.code === "ECONNRESET" ? new Error("the answer was cut off") : error);
      outgoing.destroy();
    }));
  });
}

/** @param {http.IncomingMessage} response @param {TimeLimit} limit @returns {Promise<Answer>} */
async function readAnswer(response, limit) {
  const { headers, socket } = response;
  limit.beginAnswer();
  /** @type {Buffer[]} */
  const parts = [];
  let length = 0;
  for await (const part of unpacked(response, (count) => limit.moved(count))) {
    parts.push(part);
    length += part.length;
    if (length > MAX_ANSWER) throw new Error("an answer is too long");
  }
  return {
    status: response.statusCode, body: Buffer.concat(parts), headers, socket,
    retryAfterMs: (Number(headers["retry-after"]) || 0) * 1000, dateMs: Date.parse(headers.date ?? ""),
  };
}

function problemIn(answer) {
  try {
    const problem = JSON.parse(answer.body);
    if (problem.code) return new Refused(problem, answer.status);
  } catch { /* not JSON: handled below */ }
  return new Refused({ code: "Unavailable", detail: `status ${answer.status} without a problem document` }, answer.status);
}

const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 5_000;
const TIMER_ERROR_MS = 2; // a timer can fire this much before its time
const LEAVE_TIMEOUT_MS = 2000; // for each old node, before the client enters a new era
const jitter = () => 0.5 + Math.random() / 2;

/** The random, growing pause before the next round; at least as long as a node requested. */
export const pauseMs = (round, retryAfter = 0) => Math.max(retryAfter, Math.min(FIRST_PAUSE_MS * 2 ** Math.min(round, 16), LONGEST_PAUSE_MS) * jitter());

/**
 * Tries one node after the other until one answers or the time is over.
 *
 * With urls it uses these addresses and no others. Without, it follows the committee: it uses the members of the newest
 * policy chain that it has verified. If they do not answer, it also requests the chain at the addresses in via, which it
 * trusts for nothing. chainFile keeps the chain for the next start, and a file beside it keeps the nodes' pins.
 * timeoutMs is how long a request may stand still.
 */
export class Client {
  #key;
  #isFollowing;
  #via;
  #timeoutMs;
  /** @type {Node[]} */
  #nodes;
  /** @type {History} the history whose members are in nodes */
  #listed;
  /** @type {Set<Node>} the nodes whose last request got no response */
  #unreachable = new Set();
  /** @type {Set<Node>} the nodes that have failed since the last usable answer */
  #failed = new Set();
  /** @type {Map<string, number>} the time of the last search at each address */
  #searched = new Map();
  #viaFailure = "";
  #token = "";
  #tokenEnds = 0;

  /**
   * @param {Genesis} genesis
   * @param {Key | null} key signs the tokens for reads that are not public
   * @param {{urls?: string[], clock?: Clock, timeoutMs?: number, via?: string[], chainFile?: string}} options
   */
  constructor(genesis, key = null, { urls, clock = new Clock(), timeoutMs = _asDefault(10_000), via, chainFile } = {}) {
    if (!Array.isArray(via ?? [])) throw new TallyvaultError(`via is ${via}: give a list of URLs`);
    this.genesis = genesis;
    this.clock = clock;
    this.#key = key;
    this.committee = new Committee(genesis, () => this.#checkLeave(), { chainFile });
    this.#isFollowing = !urls?.length;
    this.#via = [...(via ?? [])];
    for (const url of this.#via) hostAndPort(url);
    this.#timeoutMs = timeoutMs;
    this.#listed = this.committee.history;
    this.#nodes = (urls?.length ? urls : this.#listed.urls).map((url) => this.#newNode(url));
  }

  /** @param {string} url @returns {Node} */
  #newNode(url) {
    return new Node(url, this.genesis, this.committee, this.clock, this.#timeoutMs);
  }

  /** @returns {Node[]} the nodes, in the order in which the client tries them. Members keep their places and their connections. */
  #currentNodes() {
    if (this.#isFollowing && this.#listed !== this.committee.history) {
      this.#listed = this.committee.history;
      const { urls } = this.#listed;
      const kept = new Map();
      for (const node of this.#nodes) {
        if (urls.includes(node.url)) kept.set(node.url, node);
        else node.close();
      }
      this.#nodes = [...kept.values(), ...urls.filter((url) => !kept.has(url)).map((url) => this.#newNode(url))];
    }
    return this.#nodes;
  }

  /**
   * Searches after a round without a usable answer. Silent nodes can take all the time of a call, so via is tried once before that.
   * @param {number} deadline @returns {Promise<void>}
   */
  async #searchIfFailing(deadline) {
    if (this.#failed.size === 0 || !this.#lacksMember()) return;
    if (this.#currentNodes().every((node) => this.#failed.has(node))) await this._search(deadline);
    else await this.#requestChains(this.#otherAddresses().filter((url) => !this.#searched.has(url)), deadline);
  }

  /**
   * Looks for a newer committee if a member is unreachable: in the chain file, at the members that answer, and at via.
   * @protected @param {number} deadline @returns {Promise<void>}
   */
  async _search(deadline) {
    if (!this.#lacksMember()) return;
    const others = this.#otherAddresses();
    const answering = this.#currentNodes().filter((node) => !this.#unreachable.has(node)).map((node) => node.url);
    await this.#requestChains([...answering, ...others], deadline);
  }

  /** @returns {boolean} */
  #lacksMember() {
    return this.#isFollowing && this.#currentNodes().some((node) => this.#unreachable.has(node));
  }

  /** Reads the chain file again. @returns {string[]} via, and the members of a later era in that file */
  #otherAddresses() {
    return [...this.#via, ...(this.committee.recall()?.urls ?? [])];
  }

  /**
   * Requests the chain at one address after the other, until one is newer. Each gets an equal part of the time, as does the caller.
   * @param {string[]} urls @param {number} deadline @returns {Promise<void>}
   */
  async #requestChains(urls, deadline) {
    const known = this.committee.history;
    const isDue = (/** @type {string} */ url) => performance.now() >= (this.#searched.get(url) ?? -Infinity) + CHAIN_PAUSE_MS;
    const due = [...new Set(urls)].filter(isDue);
    for (const [position, url] of due.entries()) {
      const now = performance.now();
      if (now >= deadline || this.committee.history !== known) return;
      if (!isDue(url)) continue; // a concurrent call has taken it
      this.#searched.set(url, Infinity);
      const learned = this.#newNode(url).learnChain(_asDefault(now + (deadline - now) / (due.length - position + 1), deadline));
      const failure = await learned.then(() => `${url} has no newer policy chain`, (error) => error.message);
      this.#searched.set(url, performance.now());
      if (this.#via.includes(url)) this.#viaFailure = failure;
    }
  }

  /** Adds the next step to an error if no member answers. @param {Unavailable} error @returns {Unavailable} */
  #withAdvice(error) {
    const isSilent = (/** @type {Node} */ node) => this.#failed.has(node) && this.#unreachable.has(node);
    if (!this.#isFollowing || !this.#currentNodes().every(isSilent)) return error;
    let advice = 'No known node answers. If all were replaced, the address of one current node is enough: give it as {via: ["URL"]}, or with --via URL';
    if (this.#viaFailure) advice += ` (tried: ${JSON.stringify(this.#viaFailure.slice(0, 300))})`;
    const Kind = error instanceof Untrusted ? Untrusted : Unavailable;
    return new Kind(`${error.message}. ${advice}`, error.retryAfterMs);
  }

  /** Stays in an era while its committee works. More members must state that than may lie, and at least two. */
  async #checkLeave() {
    const members = this.committee.history.terms.at(-1).policy.witnesses;
    const working = (await Promise.all(members.map((member) => this.#hasLeader(member.url)))).filter(Boolean).length;
    if (working >= Math.max(2, Math.floor((members.length - 1) / 3) + 1)) {
      throw new TallyvaultError("leads into a new era, but the committee before it still works: ask the committee which one counts");
    }
  }

  /** Whether a member of the client's era answers at an address, and has a leader. */
  async #hasLeader(url) {
    const committee = new Committee(this.genesis, () => Promise.reject(new TallyvaultError("is of another era")));
    committee.history = this.committee.history;
    const node = new Node(url, this.genesis, committee, this.clock, LEAVE_TIMEOUT_MS);
    try {
      return JSON.parse((await node.request("GET", "/v1/nodes")).body).nodes.some((n) => n.leader);
    } catch {
      return false;
    } finally {
      node.close();
    }
  }

  /**
   * Moves the next node of a round to the front, and returns it. Members that a search finds join the round.
   * @param {Map<Node, Unavailable>} tried @param {number} deadline @returns {Promise<Node | null>}
   */
  async #untriedNode(tried, deadline) {
    await this.#searchIfFailing(deadline);
    const nodes = this.#currentNodes();
    const position = nodes.findIndex((node) => !tried.has(node));
    if (position < 0) return null;
    nodes.unshift(...nodes.splice(position, 1));
    return nodes[0];
  }

  /**
   * Makes one request, and notes whether the node is reachable.
   * @param {Node} node @param {string} method @param {string} target @param {RequestOptions} options @returns {Promise<Answer>}
   */
  async #request(node, method, target, options) {
    try {
      const answer = await node.request(method, target, options);
      this.#unreachable.delete(node);
      return answer;
    } catch (error) {
      this.#unreachable.add(node);
      throw error;
    }
  }

  /** Notes that a node gave no usable answer, and turns to the next one. @param {Node} node @returns {void} */
  #noteFailure(node) {
    this.#failed.add(node);
    if (this.#currentNodes()[0] === node) this._nextNode();
  }

  close() {
    for (const node of this.#nodes) node.close();
  }

  /**
   * Reads a document. Raises Refused for a refusal and Unavailable without an answer in time.
   * @param {string} target @param {Record<string, any>} query @param {number} [timeoutMs] by default that of getBytes
   */
  async get(target, query = {}, timeoutMs = undefined) {
    return JSON.parse(await this.getBytes(target, query, timeoutMs));
  }

  /** @param {string} target @param {Record<string, any>} query @returns {Promise<Buffer>} */
  async getBytes(target, query = {}, timeoutMs = _asDefault(30_000)) {
    return this._read(this._withQuery(target, query), _asDefault(performance.now() + timeoutMs, timeoutMs));
  }

  /**
   * Appends the parameters that are neither undefined nor null.
   * @protected @param {string} target @param {Record<string, any>} query
   */
  _withQuery(target, query) {
    const entries = query[Symbol.iterator] ? [...new URLSearchParams(query)] : Object.entries(query);
    const given = entries.filter(([, value]) => value !== undefined && value !== null);
    if (!given.length) return target;
    return `${target}${target.includes("?") ? "&" : "?"}${new URLSearchParams(given)}`;
  }

  /**
   * Begins no further round of the nodes after ends. The deadline also interrupts a round. Without one, a request
   * outlasts an end that the caller has given by at most the client's timeout.
   * @protected @param {string} full @param {number} ends @returns {Promise<Buffer>}
   */
  async _read(full, ends, deadline = Infinity) {
    for (let round = 0; ; round++) {
      let last = new Unavailable("no node was tried");
      /** @type {Map<Node, Unavailable>} */
      const failures = new Map();
      for (let node; (node = await this.#untriedNode(failures, deadline));) {
        if (performance.now() + TIMER_ERROR_MS >= deadline) throw this.#withAdvice(new Unavailable(`no response within the timeout (${last.message})`));
        const isBounded = deadline === Infinity && !_isDefault(ends);
        const latest = isBounded ? Math.max(ends, performance.now() + this.#timeoutMs) : deadline;
        const answer = await this.#authorised(node, full, latest).catch((error) => error);
        if (answer instanceof Unavailable) {
          last = answer;
        } else if (answer instanceof Error) {
          throw answer;
        } else if (answer.status !== 429 && answer.status < 500) {
          this.#failed.clear();
          if (answer.status !== 200) throw problemIn(answer);
          return answer.body;
        } else {
          last = new Unavailable(problemIn(answer).message, Math.max(last.retryAfterMs, answer.retryAfterMs));
        }
        failures.set(node, last);
        this.#noteFailure(node);
      }
      const wait = pauseMs(round, last.retryAfterMs);
      if (performance.now() + wait > ends || [...failures.values()].every((failure) => failure instanceof Untrusted)) throw this.#withAdvice(last);
      await sleep(wait);
    }
  }

  /** @param {Node} node @param {string} target @param {number} deadline @returns {Promise<Answer>} */
  async #authorised(node, target, deadline) {
    const ask = () => this.#request(node, "GET", target, { headers: this.#headers(), deadline });
    const answer = await ask();
    if (answer.status !== 401 || !(Math.abs(answer.dateMs - this.clock.nowMs()) > 20_000)) return answer;
    if (!(await this.confirmsTime(answer.dateMs, deadline))) return answer;
    // The token has a wrong time. Use the node's clock until the cluster reports the time.
    this.clock.correct(answer.dateMs);
    this.#tokenEnds = 0;
    return ask();
  }

  /**
   * Compares a long correction of the clock with the time of other nodes: one that lies could collect
   * tokens for the future. Raises Unavailable if no other node answers. With one URL there is no comparison.
   */
  async confirmsTime(statedMs, deadline = Infinity) {
    const nodes = this.#currentNodes();
    if (nodes.length === 1 || Math.abs(statedMs - this.clock.localMs()) <= 60_000) return true;
    const heard = [];
    for (const node of nodes.slice(1)) {
      const answer = await this.#request(node, "GET", "/v1/nodes", { deadline }).catch((error) => error);
      if (!(answer instanceof Error)) heard.push(answer.dateMs);
    }
    if (!heard.length) {
      await this._search(deadline); // the next attempt may have other members to compare with
      throw new Unavailable("only one node finds this machine's clock wrong; if it is right, set the clock");
    }
    return heard.some((dateMs) => Math.abs(dateMs - statedMs) <= 60_000);
  }

  /** @returns {Record<string, string>} */
  #headers() {
    if (!this.#key) return {};
    const now = this.clock.nowMs() / 1000;
    if (!(now + 60 < this.#tokenEnds && this.#tokenEnds < now + 2 * MAX_TOKEN_LIFE_S)) { // the clock may have been set back
      this.#token = token(this.#key, this.genesis.cluster, now);
      this.#tokenEnds = Math.floor(now) + MAX_TOKEN_LIFE_S;
    }
    return { Authorization: `Bearer ${this.#token}` };
  }

  /** @protected @returns {Node[]} the nodes, in the order in which the client tries them */
  get _nodes() {
    return [...this.#currentNodes()];
  }

  /** @protected */
  _nextNode() {
    const nodes = this.#currentNodes();
    nodes.push(...nodes.splice(0, 1));
  }

  /**
   * Sends commands to one node, once. Returns an outcome or a problem for each.
   *
   * Unavailable means that their outcomes are unknown: send the same bytes again.
   * A missing line of the answer becomes a problem with the code Unavailable.
   * @param {string[]} envelopes
   */
  async postBatch(envelopes, { deadline = Infinity } = {}) {
    this.genesis.checkCurrent();
    const [node] = this.#currentNodes();
    let lines;
    try {
      lines = await this.#postBatch(node, envelopes, deadline);
    } catch (error) {
      this.#noteFailure(node);
      if (!(error instanceof Unavailable)) throw error;
      await this.#searchIfFailing(deadline);
      throw this.#withAdvice(error);
    }
    if (lines.every((line) => line.problem?.code === "Unavailable")) { // as at a node that the others have left behind
      this.#noteFailure(node);
      await this.#searchIfFailing(deadline);
    } else {
      this.#failed.clear();
    }
    return lines;
  }

  /** @param {Node} node @param {string[]} envelopes @param {number} deadline @returns {Promise<Record<string, any>[]>} */
  async #postBatch(node, envelopes, deadline) {
    const body = envelopes.map((e) => e + "\n").join("");
    const answer = await this.#request(node, "POST", "/v1/commands:batch", { body, headers: { "Content-Type": "application/x-ndjson" }, deadline });
    if (answer.status !== 200) {
      const problem = problemIn(answer);
      if (answer.status === 429 || answer.status >= 500 || !CODES.has(problem.code)) throw new Unavailable(problem.message, answer.retryAfterMs);
      throw problem;
    }
    const lines = answer.body.toString().split("\n").map((line) => {
      try {
        return JSON.parse(line);
      } catch {
        return {}; // cut off, or after the last line
      }
    });
    const missing = { problem: { code: "Unavailable", detail: "the answer was cut off" } };
    return envelopes.map((_, i) => (lines[i]?.line === i + 1 ? lines[i] : missing));
  }

  /**
   * The outcome of a command, or null if it was never logged.
   * @param {string} command its ID
   */
  async outcome(command) {
    try {
      return await this.get(`/v1/commands/${command}`);
    } catch (error) {
      if (error instanceof Refused && error.code === "NotFound") return null;
      throw error;
    }
  }

  /** The last nonce of each lane that the key has used, from the leader's state. */
  async lastNonces(timeoutMs = 30_000) {
    const found = new Map();
    const query = { key: this.#key?.id ?? "", limit: 1000, consistency: "linearizable" };
    for (;;) {
      const page = await this.get("/v1/lanes", query, timeoutMs);
      for (const row of page.lanes) found.set(row.lane, Number(row.last_nonce));
      if (!page.next) return found;
      query.after = page.next;
    }
  }

  /** The policies of the committee since the genesis, verified. */
  async history(timeoutMs = 30_000) {
    const later = this.#isFollowing && this.committee.recall(); // an old node may still answer, and not know of that era
    if (later) await this.#requestChains([...later.urls, ...this.#via], performance.now() + timeoutMs);
    await this.committee.learn((await this.get("/v1/policy", { format: "json" }, timeoutMs)).chain);
    return this.committee.history;
  }

  /** The id of the newest era that the client knows. */
  get era() {
    return this.committee.history.era;
  }

  /** The recoveries that led to this era; see History. */
  get recoveries() {
    return this.committee.history.recoveries;
  }

  /** Whether a policy chain leads into the era that a node states. The client follows it then. */
  async follows(era) {
    if (era !== this.era) await this.history();
    return era === this.era;
  }
}

// ---------------------------------------------------------------------------
// Outbox: measurements on this disk and their progress

/** The stages of a reading. */
export const FATE = {
  stored: "stored", sent: "sent", accepted: "accepted", refused: "refused", closed: "closed", settled: "settled", released: "released",
};

/**
 * A reading has former if the cluster before a migration accepted it. That is the cluster's id and the reading's numbers
 * there, which mean nothing in the new cluster. envelope is that of command, until its outcome is known.
 * @typedef {{cluster: string, number: string, leaf: string | null, settlement: string | null}} Former
 * @typedef {{seq: number, market: string, meter: string, register: string, measuredAt: number, clockSync: string, meterStatus: string,
 *   correction: number | null, fate: string, nonce: number | null, identity: string | null, command: string | null,
 *   number: string | null, acceptedLeaf: number | null, detail: string, recovery: string, code: string, skewed: number, leaf: string | null,
 *   settlement: string | null, net: string | null, final: boolean, envelope: string | null, former?: Former}} Reading
 * @typedef {{market: string, meter: string, register: number | bigint | string, measuredAt?: number, clockSync?: string, meterStatus?: string}} Measurement
 */

/** The member of a measurement with the time at which it began to wait for the outbox, as in a Line. */
const ARRIVED = Symbol("arrived");

const isOpen = (r) => r.fate === FATE.stored || r.fate === FATE.sent;

/** Whether a reading is final. @param {Reading} r */
export const isDone = (r) => r.fate === FATE.refused || Boolean(r.former) || (r.final && (r.fate === FATE.closed || r.fate === FATE.released));

const isFollowed = (r) => !isOpen(r) && !isDone(r);

/** The start of the detail that marks a market's wait for prices. It is in the outbox, so the wait survives a restart. */
const AWAITS_PRICE = "waits for its price";

/**
 * Measurements on disk: an append-only file. Each line is synced before its changes apply.
 *
 * A line is a checksum (16 hex digits of SHA-256) and a list of changes in JSON, which apply all or
 * none. After a crash an incomplete last line is cut off. Any other damaged line is an error. Only
 * one process may open the file.
 *
 * An outbox of release v0.1.0 keeps all its values until bind carries it into the new cluster.
 */
export class Outbox {
  #file;
  #descriptor;
  #rows = new Map(); // by seq
  #places = new Map(); // "meter measuredAt": seq
  #commands = new Map(); // signed commands without an outcome: identity: envelope
  #lanes = new Map();
  #facts = new Map();
  #last = 0; // seq
  #changes = 0; // number of changes in the file
  #isE62c18a4 = false;
  #isClosed = false;
  /** @type {number | undefined} */
  #openedOriginMs;

  /** @param {string} file @param {Clock} clock */
  constructor(file, clock = new Clock()) {
    this.#file = file;
    this.clock = clock;
    lock(file + ".lock");
    try {
      this.#read();
      if (!this.#isE62c18a4 && this.#changes > 1000 + 4 * this.#rows.size) this.#rewrite();
    } catch (error) {
      this.close();
      throw error;
    }
    this.#openedOriginMs = clock._originMs;
    if (!this.#clockWasSet()) this.clock.correctionMs = Number(this.fact("correction_ms") ?? this.clock.correctionMs);
  }

  /** Reports whether the corrections in this outbox belong to an earlier setting of the wall clock. @returns {boolean} */
  #clockWasSet() {
    return movedApart(this.fact("clock_origin_ms") ?? this.#openedOriginMs, this.clock._originMs);
  }

  /** Ends the stored correction if the wall clock was set. It precedes every write of a time or a correction. @returns {void} */
  #trackClock() {
    const origin = { fact: "clock_origin_ms", value: this.clock._originMs };
    if (this.#clockWasSet()) {
      // These readings have the cluster's time. A correction of the new setting must not move them.
      const corrected = [...this.#rows.values()].filter((row) => row.fate === FATE.stored && row.correction);
      this.#write([origin, { fact: "correction_ms", value: null }, ...corrected.map(({ seq }) => ({ seq, set: { correction: null } }))]);
    } else if (origin.value !== undefined && this.fact(origin.fact) === undefined) {
      this.#write([origin]);
    }
  }

  close() {
    if (this.#isClosed) return; // the lock may belong to another program by now
    this.#isClosed = true;
    if (this.#descriptor !== undefined) fs.closeSync(this.#descriptor);
    this.#descriptor = undefined;
    fs.rmSync(this.#file + ".lock", { force: true });
  }

  #read() {
    const isNew = !fs.existsSync(this.#file);
    this.#descriptor = fs.openSync(this.#file, "a+", 0o600);
    if (isNew) syncDirectory(this.#file);
    const data = fs.readFileSync(this.#file);
    const lines = [];
    let [at, damaged] = [0, false];
    while (at < data.length) {
      const end = data.indexOf(10, at);
      const line = data.subarray(at, end < 0 ? data.length : end);
      if (end < 0 || line.includes(0)) break; // a crash during the write
      damaged = `${checksum(line.subarray(17))} ` !== line.subarray(0, 17).toString("latin1");
      if (damaged) break;
      lines.push(JSON.parse(line.subarray(17)));
      at = end + 1;
    }
    const changes = lines.flat();
    checkVersion(this.#file, changes); // first, because the other lines of a newer release may have any form
    if (damaged) {
      throw new TallyvaultError(`${this.#file} is corrupt in line ${lines.length + 1}: move it away and start with a new outbox; the cluster still has all accepted readings`);
    }
    this.#isE62c18a4 = isOfE62c18a4(changes);
    this.#apply(changes);
    if (at < data.length) {
      if (data.indexOf(10, at) >= 0 && data.indexOf(10, at) < data.length - 1) throw new TallyvaultError(`${this.#file} is corrupt after byte ${at}`);
      fs.ftruncateSync(this.#descriptor, at);
      fs.fsyncSync(this.#descriptor);
    }
    if (at === 0) this.#write(STAMP);
  }

  /** Rewrites the file with the current values only. */
  #rewrite() {
    const fresh = this.#file + ".new";
    const changes = [
      ...[...this.#facts].map(([name, value]) => ({ fact: name, value })),
      ...[...this.#lanes].map(([lane, nonce]) => ({ lane, nonce })),
      ...[...this.#rows.values()].map((row) => ({ add: row })),
      ...[...this.#commands].map(([command, envelope]) => ({ command, envelope })),
      { last: this.#last },
    ];
    fs.writeFileSync(fresh, changes.map((change) => lineOf([change])).join(""), { mode: 0o600, flush: true });
    const descriptor = fs.openSync(fresh, "a+");
    fs.fsyncSync(descriptor);
    fs.renameSync(fresh, this.#file);
    syncDirectory(this.#file);
    fs.closeSync(this.#descriptor);
    this.#descriptor = descriptor;
    this.#changes = changes.length;
  }

  /** Writes changes to disk, then applies them in memory. */
  #write(changes) {
    if (changes.length === 0) return;
    fs.writeSync(this.#descriptor, lineOf(changes));
    fs.fsyncSync(this.#descriptor);
    this.#apply(changes);
  }

  #apply(changes) {
    for (const c of changes) {
      if (c.add) {
        this.#rows.set(c.add.seq, { command: null, acceptedLeaf: null, ...c.add }); // v0.1.0 lacks these two
        this.#places.set(`${c.add.meter} ${c.add.measuredAt}`, c.add.seq);
        this.#last = Math.max(this.#last, c.add.seq);
      } else if (c.seq) {
        const row = this.#rows.get(c.seq);
        this.#places.delete(`${row.meter} ${row.measuredAt}`);
        Object.assign(row, c.set);
        this.#places.set(`${row.meter} ${row.measuredAt}`, c.seq);
      } else if (c.command) {
        this.#dropCommands();
        this.#commands.set(c.command, c.envelope);
      } else if (c.lane) {
        this.#lanes.set(c.lane, c.nonce);
      } else if (c.fact) {
        this.#facts.set(c.fact, c.value);
      } else if (c.forget) {
        this.#places.delete(`${this.#rows.get(c.forget).meter} ${this.#rows.get(c.forget).measuredAt}`);
        this.#rows.delete(c.forget);
      } else if (c.last) {
        this.#last = Math.max(this.#last, c.last);
      } else if (c.newKey) {
        this.#lanes.clear();
      }
    }
    this.#changes += changes.length;
  }

  /** Forgets the commands of which no reading is on its way. */
  #dropCommands() {
    const sent = new Set([...this.#rows.values()].filter((row) => row.fate === FATE.sent).map((row) => row.command));
    for (const identity of this.#commands.keys()) {
      if (!sent.has(identity)) this.#commands.delete(identity);
    }
  }

  /**
   * Stores a measurement on disk and returns its number in this outbox.
   *
   * register counts the meter's smallest unit. measuredAt is unix milliseconds, by the meter;
   * without it this clock gives the time, which moves with corrections of the clock until it is sent.
   * Storing the same meter and time again changes nothing.
   * @param {Measurement} measurement
   */
  add(measurement) {
    return this.addAll([measurement])[0];
  }

  /** Stores many measurements with one sync, all or none. @param {Measurement[]} measurements */
  addAll(measurements) {
    this.#trackClock();
    const rows = new Map();
    const seqs = measurements.map((m) => this.#stage(m, rows));
    this.#write([...rows.values()].map((row) => ({ add: row })));
    return seqs;
  }

  /**
   * Stores many measurements with one sync.
   * @param {Measurement[]} measurements
   * @returns {(number | TallyvaultError)[]} for each its number, or the reason why it was left out
   */
  addEach(measurements) {
    this.#trackClock();
    const rows = new Map();
    const results = measurements.map((m) => resultOrError(() => this.#stage(m, rows)));
    this.#write([...rows.values()].map((row) => ({ add: row })));
    return results;
  }

  /**
   * Checks a measurement and, if it is new, puts it among the rows of the next write.
   * @param {Measurement} m
   * @param {Map<string, Omit<Reading, "envelope">>} rows by place
   * @returns {number} its number in this outbox
   */
  #stage(m, rows) {
    const register = BigInt(m.register);
    if (register < 0n || register >= 1n << 64n) throw new TallyvaultError(`register ${register} does not fit into 64 bits`);
    const stamped = m.measuredAt === undefined;
    const measuredAt = stamped ? this.#stampOf(m) : m.measuredAt;
    if (!Number.isSafeInteger(measuredAt)) throw new TallyvaultError(`time ${measuredAt} is not in unix milliseconds`);
    const place = `${m.meter} ${measuredAt}`;
    const known = this.#rows.get(this.#places.get(place)) ?? rows.get(place);
    if (known && known.register !== String(register)) {
      throw new TallyvaultError(`meter ${m.meter} had register ${known.register} at ${measuredAt} before, now ${register}`);
    }
    if (known) return known.seq;
    rows.set(place, {
      seq: this.#last + rows.size + 1, market: m.market, meter: m.meter, register: String(register), measuredAt,
      clockSync: m.clockSync ?? "ntp", meterStatus: m.meterStatus ?? "ok", correction: stamped ? this.clock.correctionMs : null,
      fate: FATE.stored, nonce: null, identity: null, command: null, number: null, detail: "", recovery: "", code: "", skewed: 0,
      acceptedLeaf: null, leaf: null, settlement: null, net: null, final: false,
    });
    return this.#last + rows.size;
  }

  /** @param {Measurement} m @returns {number} the time of a measurement that states none */
  #stampOf(m) {
    if (m[ARRIVED] === undefined) return this.clock.nowMs();
    const { localMs, originMs } = m[ARRIVED];
    const stepMs = movedApart(originMs, this.clock._originMs) ? this.clock._originMs - originMs : 0;
    return localMs + stepMs + this.clock.correctionMs; // the correction belongs to the clock's present setting
  }

  /** @returns {Reading[]} in the order in which they were stored */
  readings() {
    return [...this.#rows.values()].map((row) => this.#copy(row));
  }

  /** @param {Reading} row @returns {Reading} */
  #copy(row) {
    return { ...row, envelope: this.#commands.get(row.command) ?? (row.fate === FATE.sent && row.envelope || null) };
  }

  /** @param {number} seq @returns {Reading} */
  reading(seq) {
    const row = this.#rows.get(seq);
    if (!row) throw new TallyvaultError(`there is no reading ${seq} in this outbox`);
    return this.#copy(row);
  }

  /** The oldest reading of each meter, in order of meter, except for meters of which one is on its way. */
  due(paused, limit) {
    const next = new Map();
    const before = (a, b) => (a.fate === b.fate ? a.measuredAt < b.measuredAt : a.fate === FATE.sent);
    for (const row of this.#rows.values()) {
      if (isOpen(row) && !paused.has(row.meter) && (!next.has(row.meter) || before(row, next.get(row.meter)))) next.set(row.meter, row);
    }
    // Of the readings that wait for the prices of a market, only the oldest is due: every refusal stays in the journal.
    const unpriced = this.unpriced();
    const isDue = (row) => {
      const oldest = unpriced.get(row.market) ?? row;
      return row.fate === FATE.stored && (row.seq === oldest.seq || row.measuredAt < oldest.measuredAt);
    };
    return [...next.values()].filter(isDue).sort(byMeter).slice(0, limit).map((row) => this.#copy(row));
  }

  /** By market, the oldest reading that was last refused for lack of a price. Later ones wait with it. @returns {Map<string, Reading>} */
  unpriced() {
    const rows = [...this.#rows.values()].filter((row) => isOpen(row) && row.detail.startsWith(AWAITS_PRICE));
    return new Map(rows.sort((a, b) => b.measuredAt - a.measuredAt).map((row) => [row.market, this.#copy(row)]));
  }

  /** Counts the open readings of the same market that are not older than this one. @param {Reading} oldest @returns {number} */
  countOpenSince(oldest) {
    return [...this.#rows.values()].filter((row) => isOpen(row) && row.market === oldest.market && row.measuredAt >= oldest.measuredAt).length;
  }

  /** The signed commands without an outcome, with their readings in order. @returns {[string, Reading[]][]} */
  commands() {
    const sent = new Map();
    for (const row of [...this.#rows.values()].filter((r) => r.fate === FATE.sent).sort(byMeter)) {
      const command = row.command ?? row.identity; // v0.1.0 signs each reading alone
      sent.set(command, [...(sent.get(command) ?? []), this.#copy(row)]);
    }
    return [...sent.values()].map((rows) => [rows[0].envelope ?? "", rows]);
  }

  countOpen() {
    return [...this.#rows.values()].filter(isOpen).length;
  }

  update(seq, members) {
    this.updateAll([[seq, members]]);
  }

  /** @param {[number, Partial<Reading>][]} updates with one sync */
  updateAll(updates) {
    this.#write(updates.flatMap(([seq, set]) => ("envelope" in set ? withCommand(seq, set) : { seq, set })));
  }

  /**
   * Signs readings together, with the next nonce of the first meter. The command is on disk when this returns.
   * @returns {[string, Reading[]]}
   */
  sign(rows, make) {
    const lane = `m/${rows[0].meter}`;
    const nonce = (this.#lanes.get(lane) ?? 0) + 1;
    const envelope = make(rows, nonce);
    const command = envelope.identity;
    this.#write([
      { lane, nonce }, { command, envelope: envelope.json() },
      ...readingIdentities(envelope).map((identity, i) => ({ seq: rows[i].seq, set: { fate: FATE.sent, nonce, identity, command } })),
    ]);
    return [envelope.json(), rows.map((row) => this.reading(row.seq))];
  }

  /** Returns a reading to the queue, to be signed again. Its signed bytes must be unable to take effect. */
  requeue(seq, members = {}) {
    this.update(seq, { fate: FATE.stored, command: null, ...members });
  }

  hasLane(lane) {
    return this.#lanes.has(lane);
  }

  /** Sets the last nonce of a lane, as the cluster has reported it. */
  setNonce(lane, nonce) {
    this.#write([{ lane, nonce }]);
  }

  /** Raises lanes to the last nonces in the cluster. @param {Map<string, number>} last */
  raiseNonces(last) {
    this.#write([...last].filter(([lane, nonce]) => nonce > (this.#lanes.get(lane) ?? 0)).map(([lane, nonce]) => ({ lane, nonce })));
  }

  /** Corrects the clock, and the times that it gave to readings not sent yet. */
  correctClock(clusterNowMs) {
    this.#trackClock();
    this.clock.correct(clusterNowMs);
    const now = this.clock.correctionMs;
    const moved = [];
    for (const row of this.#rows.values()) {
      const measuredAt = row.measuredAt + now - row.correction;
      if (row.fate === FATE.stored && row.correction !== null && !this.#places.has(`${row.meter} ${measuredAt}`)) {
        moved.push({ seq: row.seq, set: { measuredAt, correction: now } });
      }
    }
    this.#write([{ fact: "correction_ms", value: String(now) }, ...moved]);
  }

  fact(name) {
    return this.#facts.get(name);
  }

  /** Binds the outbox to one cluster at the first use. A new key of the provider starts with new lanes. */
  bind(cluster, key) {
    const copy = this.#file + ".e62c18a4"; // from before a migration
    if (this.#isE62c18a4 && this.fact("cluster") !== cluster) fs.copyFileSync(this.#file, copy);
    if (this.#isE62c18a4) this.#migrate(cluster);
    if ((this.fact("cluster") ?? cluster) !== cluster) {
      const undo = fs.existsSync(copy) ? `; if it was migrated with a wrong genesis, start with its copy ${copy}` : "";
      throw new TallyvaultError(`this outbox belongs to cluster ${this.fact("cluster")}, not ${cluster}${undo}`);
    }
    if (this.fact("key") === key) return;
    this.#write([{ newKey: true }, { fact: "cluster", value: cluster }, { fact: "key", value: key }]);
  }

  /**
   * Carries an outbox of v0.1.0 into a new cluster, with one line.
   *
   * Readings in doubt are signed again. None is paid twice: the new cluster refuses all up to the meter's last credited one.
   * @param {string} cluster
   * @returns {void}
   */
  #migrate(cluster) {
    const former = this.fact("cluster");
    const changes = this.readings().flatMap((row) => (former === cluster ? inSameCluster(row) : inNewCluster(row, former)));
    this.#write([...STAMP, ...(former === cluster ? [] : [{ newKey: true }, { fact: "cluster", value: cluster }]), ...changes]);
    this.#isE62c18a4 = false;
  }

  /** The recoveries that led to the era in which the readings have their progress. @returns {[string, number][]} */
  recoveries() {
    return this.fact("recoveries") ?? [];
  }

  /** Takes back all progress that rests on lost leaves. A new era uses their numbers again, and those of lost readings. */
  enterEra(recoveries) {
    const onlyIn = (a, b) => a.filter(([era]) => !b.some(([other]) => other === era));
    const differing = [...onlyIn(recoveries, this.recoveries()), ...onlyIn(this.recoveries(), recoveries)];
    if (differing.length === 0) return;
    const kept = Math.min(...differing.map(([, leaves]) => leaves));
    const changes = [...this.#rows.values()].map((row) => ({ seq: row.seq, set: afterRecovery(row, kept) }));
    this.#write([...changes.filter((change) => change.set), { fact: "recoveries", value: recoveries }]);
  }

  /**
   * Deletes finished readings that were measured before a time.
   * @param {number} beforeMs
   */
  prune(beforeMs) {
    const old = [...this.#rows.values()].filter((row) => row.measuredAt < beforeMs && isDone(row));
    this.#write([{ last: this.#last }, ...old.map((row) => ({ forget: row.seq }))]);
    return old.length;
  }

  // Deprecated

  /** @deprecated Use requeue. @param {number} seq @param {Partial<Reading>} members @returns {void} */
  unsign(seq, members = {}) {
    this.requeue(seq, members);
  }

  /** @deprecated Use hasLane. @param {string} lane @returns {boolean} */
  knowsLane(lane) {
    return this.hasLane(lane);
  }

  /**
   * @deprecated Use bind. With the cluster that it has, an outbox of v0.1.0 stays ready for its migration.
   * @param {string} cluster @param {string} key @returns {void}
   */
  belong(cluster, key) {
    if (!(this.#isE62c18a4 && this.fact("cluster") === cluster)) this.bind(cluster, key);
  }
}

/** @typedef {Record<string, any>} Change an element of a line in an outbox */

/** @type {Change[]} */
const STAMP = [{ fact: "version", value: OUTBOX_VERSION }, { fact: "written_by", value: RELEASE }];

/**
 * Rejects the outbox of a newer release. Every version has the facts "version" and "written_by"; the first may lack them.
 * @param {string} file @param {Change[]} changes @returns {void}
 */
function checkVersion(file, changes) {
  const [version = 1, name = ""] = STAMP.map(({ fact }) => changes.findLast((change) => change?.fact === fact)?.value);
  if (!/^[0-9]{1,10}$/.test(version)) throw new TallyvaultError(`${file} is corrupt: its version is not a number`);
  if (Number(version) <= OUTBOX_VERSION) return;
  const [writer, install] = /^[!-~]{1,64}$/.test(name) ? [`release ${name}`, `release ${name}`] : ["a newer release", "the release that wrote it"];
  throw new TallyvaultError(`${file} was written by ${writer} in format version ${version}, and this program (${RELEASE}) reads only up to version `
    + `${OUTBOX_VERSION}. It is not corrupt, and was left untouched: install ${install} or a newer one`);
}

/** Whether v0.1.0 has added readings, and no later release has signed or migrated any. @param {Change[]} changes @returns {boolean} */
const isOfE62c18a4 = (changes) => changes.some((c) => c.add && !("command" in c.add))
  && !changes.some((c) => c.command || c.fact === "version" || Number.isInteger(c.add?.acceptedLeaf));

/** The changes to a reading of v0.1.0 whose cluster was migrated. @param {Reading} row @param {string} cluster @returns {Change[]} */
function inNewCluster(row, cluster) {
  const { seq, number, leaf, settlement } = row;
  if (number !== null) return [{ seq, set: { number: null, leaf: null, settlement: null, former: { cluster, number, leaf, settlement } } }];
  const unsigned = { fate: FATE.stored, nonce: null, identity: null, envelope: null, detail: "", recovery: "", code: "", skewed: 0 };
  return isOpen(row) ? [{ seq, set: unsigned }] : [];
}

/**
 * The changes to a reading that the library of v0.1.0 has sent to this cluster. It noted no leaf of acceptance, so assume the latest one.
 * @param {Reading} row @returns {Change[]}
 */
function inSameCluster({ seq, number, leaf, identity, envelope }) {
  if (envelope !== null) return [{ command: identity, envelope }, { seq, set: { command: identity, envelope: null } }];
  return number === null ? [] : [{ seq, set: { acceptedLeaf: Number(leaf ?? MAX_TREE) } }];
}

/** The numbers of a reading in the cluster before a migration. @param {Former} former @returns {string} */
const formerPlace = (former) => ["number", "settlement", "leaf"].filter((name) => former[name]).map((name) => `${name} ${former[name]}`).join(", ")
  + ` of the former cluster ${former.cluster}`;

/** The changes to a reading when only the first leaves of the journal are kept, or null. */
function afterRecovery(row, kept) {
  const undecided = { leaf: null, settlement: null, net: null, final: false, detail: "" };
  if (row.acceptedLeaf !== null && row.acceptedLeaf >= kept) {
    return { ...undecided, fate: FATE.stored, number: null, acceptedLeaf: null, detail: "lost in a recovery" };
  }
  if (row.leaf !== null && Number(row.leaf) >= kept) return { ...undecided, fate: FATE.accepted };
  return row.settlement === null ? null : { fate: FATE.settled, final: false }; // its release may be lost
}

const byMeter = (a, b) => (a.meter < b.meter ? -1 : Number(a.meter > b.meter));

/**
 * Calls a function, and returns a TallyvaultError instead of throwing it.
 * @template T
 * @param {() => T} call
 * @returns {T | TallyvaultError}
 */
function resultOrError(call) {
  try {
    return call();
  } catch (error) {
    if (error instanceof TallyvaultError) return error;
    throw error;
  }
}

const checksum = (bytes) => sha256(bytes).subarray(0, 8).toString("hex");

function lineOf(changes) {
  const text = JSON.stringify(changes);
  return `${checksum(text)} ${text}\n`;
}

function syncDirectory(file) {
  const descriptor = fs.openSync(path.dirname(path.resolve(file)), "r");
  fs.fsyncSync(descriptor);
  fs.closeSync(descriptor);
}

const OUTBOX_LOCKED = "OutboxLocked"; // the code of an error
const EMPTY_LOCK_LIFE_MS = 5000; // a program creates its lock file first, and then writes its process ID

/** Creates a lock file, or throws an error with the code OUTBOX_LOCKED. */
function lock(file) {
  if (tryLock(file)) return;
  const error = new TallyvaultError(`another program already uses ${file.replace(/\.lock$/, "")}; stop it first. `
    + 'To store and send at the same time, pipe the measurements to "run" instead of "add"');
  throw Object.assign(error, { code: OUTBOX_LOCKED });
}

/** Creates a lock file. Replaces one whose process does not exist any more. @param {string} file @returns {boolean} */
function tryLock(file) {
  if (createLock(file)) return true;
  // Two programs can find the same abandoned lock. Without a second lock, the slower would remove the new one of the faster.
  const takeover = file + ".takeover";
  if (!isAbandoned(file) || !tryLock(takeover)) return false;
  try {
    if (isAbandoned(file)) fs.rmSync(file, { force: true });
  } finally {
    fs.rmSync(takeover, { force: true });
  }
  return createLock(file);
}

/** @param {string} file @returns {boolean} false if the file exists */
function createLock(file) {
  try {
    fs.writeFileSync(file, String(process.pid), { flag: "wx" });
    return true;
  } catch (error) {
    if (error.code === "EEXIST") return false;
    throw error;
  }
}

/** Reports whether a program has ended without removing its lock file. @param {string} file @returns {boolean} */
function isAbandoned(file) {
  const readHolder = () => Number(fs.readFileSync(file, "utf8")) || 0;
  try {
    const holder = readHolder();
    if (holder <= 0) return Math.abs(Date.now() - fs.statSync(file).mtimeMs) > EMPTY_LOCK_LIFE_MS;
    return !isAlive(holder) && readHolder() === holder; // the holder may just have ended, and left the file to the next program
  } catch (error) {
    if (error.code === "ENOENT") return false;
    throw error;
  }
}

function isAlive(pid) {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return error.code === "EPERM";
  }
}

// ---------------------------------------------------------------------------
// Gateway: sends readings from the outbox and reads their progress

/** Temporary refusals, for example a limit, a missing registration or a pause. The reading waits. */
const WAITS = new Set(["LimitExceeded", "NotFound", "UnknownKey", "KeyRevoked", "Unauthorized", "Paused", "ProviderInactive",
  "InvalidTransition", "InsufficientFunds", "WrongEra", "WrongCluster", "Expired", "NotActivated"]);
const LONGEST_METER_PAUSE_MS = 60_000;
const MAX_SKEWED = 5;

/** Connects the outbox of one key to the cluster. */
export class Gateway {
  #key;
  #genesis;
  /** Why the last send or follow has not reached the cluster. @type {Unavailable | null} */
  obstacle = null;
  #resumed = false;
  #pauses = new Map(); // meter: {until, length}

  /**
   * @param {string} outbox the file; the one beside it whose name ends in .chain keeps the policy chain
   * @param {Genesis} genesis
   * @param {Key} key
   * @param {{urls?: string[], via?: string[], clock?: Clock, timeoutMs?: number, client?: Client, era?: string}} options
   *   Client describes urls and via; era is deprecated and has no effect: the gateway follows the eras that the cluster proves
   */
  constructor(outbox, genesis, key, { urls, via, clock, timeoutMs, client } = {}) {
    this.#key = key;
    this.#genesis = genesis;
    this.outbox = new Outbox(outbox, clock);
    try {
      this.client = client ?? new Client(genesis, key, { urls, via, clock: this.outbox.clock, timeoutMs, chainFile: `${outbox}.chain` });
      // With a genesis of v0.1.0 the gateway stores and follows, and its outbox stays ready for the new cluster.
      if (genesis.isE62c18a4 && (this.outbox.fact("cluster") ?? genesis.cluster) === genesis.cluster) return;
      genesis.checkCurrent();
      this.outbox.bind(genesis.cluster, key.id);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  close() {
    this.client?.close();
    this.outbox.close();
  }

  /**
   * Sends until all readings are accepted or refused, or until the time is over. Returns the number still open.
   *
   * Open readings are safe: the next call sends them.
   */
  async send(timeoutMs = 60_000) {
    this.#genesis.checkCurrent();
    const ends = performance.now() + timeoutMs;
    this.obstacle = null;
    // A genesis file with a new era can open readings again.
    if (this.#current.recoveries.length >= this.outbox.recoveries().length) await this.#enterEra(timeoutMs);
    for (let round = 0; this.outbox.countOpen() > 0 && performance.now() < ends; round++) {
      let retryAfter = 0;
      this.obstacle = null;
      try {
        const commands = await this.next(ends - performance.now());
        if (commands.length > 0 && await this.#post(commands)) {
          round = -1;
          continue;
        }
      } catch (error) {
        if (!(error instanceof Unavailable)) throw error;
        retryAfter = error.retryAfterMs;
        this.obstacle = error;
      }
      await sleep(Math.min(pauseMs(round, retryAfter), Math.max(0, ends - performance.now())));
    }
    return this.outbox.countOpen();
  }

  /**
   * Signs and returns the next commands, with one reading of each meter that is not paused.
   * @returns {Promise<[string, Reading[]][]>}
   */
  async next(timeoutMs = 30_000) {
    this.#genesis.checkCurrent();
    await this.#enterEra(timeoutMs);
    const now = performance.now();
    const paused = new Set([...this.#pauses].filter(([, pause]) => pause.until > now).map(([meter]) => meter));
    const keys = new Map([[this.#key.id, this.#key.public]]);
    const ready = [];
    for (const [envelope, rows] of this.outbox.commands()) {
      if (!isSigned(envelope, keys)) await this.#giveUp(rows);
      else if (!rows.some((row) => paused.has(row.meter))) ready.push([envelope, rows]);
    }
    const unsigned = this.outbox.due(paused, MAX_BATCH);
    if (!this.#resumed && !unsigned.every((row) => this.outbox.hasLane(`m/${row.meter}`))) {
      // A new outbox has no nonces and reads them. An old copy gets them with a refusal.
      this.outbox.raiseNonces(await this.client.lastNonces(timeoutMs));
      this.#resumed = true;
      return this.next(timeoutMs); // the request may have led into a new era
    }
    const groups = new Map(); // by market, or by meter if the reading was refused before
    for (const row of unsigned) {
      const group = row.code || this.#current !== this.client ? `m/${row.meter}` : row.market;
      groups.set(group, [...(groups.get(group) ?? []), row]);
    }
    return [...ready, ...[...groups.values()].map((rows) => this.outbox.sign(rows, (list, nonce) => this.#envelope(list, nonce)))].map(asReading);
  }

  /**
   * Ends a command that is damaged, or of an earlier key. Its readings are signed again unless it was accepted.
   * @param {Reading[]} rows
   */
  async #giveUp(rows) {
    const outcome = await this.client.outcome(rows[0].command);
    if (outcome?.accepted) this.#recordAccepted(rows, outcome);
    else rows.forEach((row) => this.outbox.requeue(row.seq));
  }

  /** Brings the outbox into the client's era. After a restart the client is in the era of its genesis file, and catches up first. */
  async #enterEra(timeoutMs) {
    const era = this.outbox.recoveries().length;
    if (this.#current.recoveries.length < era) await this.client.history(timeoutMs);
    if (this.#current.recoveries.length < era) {
      throw new Unavailable(`the outbox is in era ${era}, and the nodes that answer are of an earlier one: give the new genesis file`);
    }
    this.outbox.enterEra(this.#current.recoveries);
  }

  #envelope(rows, nonce) {
    const issuedAt = this.outbox.clock.nowMs();
    const header = {
      cluster: this.#genesis.cluster, era: this.#current.era, lane: `m/${rows[0].meter}`, nonce, issuedAt, expiresAt: issuedAt + READING_TTL_MS,
      signer: this.#key.id, market: rows[0].market,
    };
    if (rows.length === 1) return Envelope.sign(READING_TYPE, readingPayload({ ...rows[0], ...header }), this.#key);
    const salt = crypto.randomBytes(16).toString("hex");
    return Envelope.sign(READINGS_TYPE, readingsPayload({ ...header, salt, readings: rows }), this.#key);
  }

  /** Sends commands and records the results. Returns whether any reading has made progress. */
  async #post(commands) {
    const lines = await this.client.postBatch(commands.map(([envelope]) => envelope));
    let progress = false;
    for (const [i, [, rows]] of commands.entries()) {
      if (await this.#recordResult(rows, lines[i])) progress = true;
    }
    return progress;
  }

  async #recordResult(rows, line) {
    let outcome = line.outcome;
    let refused = null;
    if (!outcome) {
      refused = new Refused(line.problem ?? { code: "Unavailable" });
      if (["NonceReplay", "Expired", "WrongEra"].includes(refused.code) || !CODES.has(refused.code)) {
        // These bytes may have taken effect before: read the outcome.
        outcome = await this.client.outcome(rows[0].command);
      }
    }
    if (outcome?.accepted) {
      this.#recordAccepted(rows, outcome);
      return true;
    }
    if (outcome) refused = new Refused({ ...outcome, logged: true });
    if (refused.code === "WrongEra" && refused.fields.era && await this.#current.follows(refused.fields.era)) {
      rows.forEach((row) => this.outbox.requeue(row.seq)); // signed again, for the new era
      return true;
    }
    if (rows.length === 1) return this.#refused(rows[0], refused, outcome);
    if (refused.code === "Unavailable") return false; // unknown or temporary: send the same bytes again
    if (refused.code === "RateLimited") {
      for (const row of rows) await this.#refused(row, refused);
      return false;
    }
    this.#separate(rows, refused);
    return true;
  }

  /**
   * Records the result of each reading in an accepted command. Some of them may be refused. One
   * write has all results: the positions in an outcome count all readings of the command.
   */
  #recordAccepted(rows, outcome) {
    if (rows.length === 1) {
      this.outbox.updateAll([this.#accepted(rows[0], outcome.result.number, outcome)]);
      return;
    }
    const kinds = outcome.refused ?? [];
    const refused = new Set(kinds.flatMap((kind) => kind.positions));
    const first = BigInt(outcome.result?.first.split("/")[1] ?? 0);
    const accepted = rows.filter((_, position) => !refused.has(position));
    this.outbox.updateAll([
      ...accepted.map((row, i) => this.#accepted(row, String(first + BigInt(i)), outcome)),
      ...kinds.flatMap((kind) => {
        const own = kind.positions.map((position) => rows[position]);
        return kind.reason === "priced_until" ? this.#unpriced(own, new Refused(kind)) : this.#separated(own, new Refused(kind));
      }),
    ]);
  }

  /** Signs each of these readings by itself next time. Then the cluster's answer has all details. */
  #separate(rows, refused) {
    if (refused.fields.last_nonce) this.outbox.setNonce(`m/${rows[0].meter}`, Number(refused.fields.last_nonce));
    this.outbox.updateAll(this.#separated(rows, refused));
  }

  #separated(rows, refused) {
    const reason = { code: refused.code, detail: causeOf(refused), recovery: refused.recovery };
    return rows.map((row) => [row.seq, { fate: FATE.stored, command: null, ...reason }]);
  }

  /**
   * Marks the oldest of these readings as waiting for its price. The others can still share a signature.
   * The cluster has accepted their times, so earlier refusals for the clock no longer count against them.
   */
  #unpriced(rows, refused) {
    const oldest = rows.reduce((a, b) => (b.measuredAt < a.measuredAt ? b : a));
    const end = refused.fields.max ? `: the market has prices until ${utc(Number(refused.fields.max))}` : "";
    const queued = { fate: FATE.stored, command: null, skewed: 0, code: "", detail: "", recovery: "" };
    return rows.map((row) => [row.seq, row === oldest ? { ...queued, code: refused.code, detail: AWAITS_PRICE + end } : queued]);
  }

  #accepted(row, number, outcome, identity = row.identity) {
    this.#pauses.delete(row.meter);
    return [row.seq, { fate: FATE.accepted, number, acceptedLeaf: Number(outcome.leaf ?? MAX_TREE), identity, command: null,
      detail: "", recovery: "", code: "" }];
  }

  async #refused(row, refused, outcome = null) {
    const reason = { code: refused.code, detail: causeOf(refused), recovery: refused.recovery };
    if (!CODES.has(refused.code)) { // not final. Without an outcome the signed bytes can still take effect, and are sent again
      this.#pause(row.meter);
      if (outcome) this.outbox.requeue(row.seq, reason);
      else this.outbox.update(row.seq, reason);
      return false;
    }
    if ((refused.code === "TimestampSkew" || refused.code === "Expired") && refused.fields.now) return this.#skewed(row, refused, reason);
    if (refused.fields.last_nonce) { // NonceReplay, or a nonce that is too high
      this.outbox.setNonce(`m/${row.meter}`, Number(refused.fields.last_nonce));
      this.outbox.requeue(row.seq, reason);
      return true;
    }
    if (refused.code === "Unavailable" || refused.code === "RateLimited") {
      const wait = Math.min(Number(refused.fields.retry_after_s) * 1000, LONGEST_METER_PAUSE_MS);
      if (wait > 0) this.#pauses.set(row.meter, { until: performance.now() + wait, length: 250 }); // more readings of this meter than the cluster takes
      return false; // unknown or temporary: send the same bytes again
    }
    if (outcome && refused.code === "SettlementConflict" && refused.fields.reason === "duplicate") {
      const same = await this.#sameReading(row, refused.fields.number);
      if (same) {
        this.outbox.updateAll([this.#accepted(row, same.number, outcome, same.identity)]);
        return true;
      }
    }
    if (refused.fields.limit === "priced_until") {
      this.#pause(row.meter);
      this.outbox.updateAll(this.#unpriced([row], refused));
      return false;
    }
    if (WAITS.has(refused.code) || refused.fields.reason === "not_own_meter") { // not registered yet
      this.#pause(row.meter);
      this.outbox.requeue(row.seq, reason);
      return false;
    }
    this.outbox.update(row.seq, { fate: FATE.refused, command: null, ...reason });
    return true;
  }

  /** Corrects the clock and signs again. If the time is wrong again, the clock of the meter is wrong. */
  async #skewed(row, refused, reason) {
    const confirmed = await this.#current.confirmsTime(Number(refused.fields.now));
    this.outbox.requeue(row.seq, { skewed: row.skewed + 1, ...reason });
    if (confirmed) this.outbox.correctClock(Number(refused.fields.now));
    const { measuredAt } = this.outbox.reading(row.seq); // moved, if this clock gave it
    const ahead = refused.fields.measured_at && measuredAt > this.outbox.clock.nowMs() + Number(refused.fields.skew_ms);
    if (ahead || row.skewed >= MAX_SKEWED) this.outbox.update(row.seq, { fate: FATE.refused });
    return true;
  }

  #pause(meter) {
    const length = Math.min((this.#pauses.get(meter)?.length ?? 250) * 2, LONGEST_METER_PAUSE_MS);
    this.#pauses.set(meter, { until: performance.now() + length * jitter(), length });
  }

  /** The accepted reading of this meter and time, if its register is the same. Needed after the loss of the disk. */
  async #sameReading(row, number) {
    const known = await this.client.get(`/v1/readings/${row.market}/${number}`).catch((error) => {
      if (!(error instanceof Refused)) throw error;
      if (!CODES.has(error.code)) throw new Unavailable(error.message);
      return null;
    });
    return known && known.meter === row.meter && known.measured_at === row.measuredAt && known.register === row.register ? known : null;
  }

  /** Reads the progress of accepted readings. Returns the number of unfinished ones. */
  async follow(timeoutMs = 30_000) {
    const ends = performance.now() + timeoutMs;
    this.obstacle = null;
    try {
      do await this.#enterEra(timeoutMs);
      while (!(await this.#followInEra(ends)));
    } catch (error) {
      if (!(error instanceof Unavailable)) throw error;
      this.obstacle = error; // the next call continues
    }
    return this.outbox.readings().filter(isFollowed).length;
  }

  /** Returns false if a node of a new era answers: the number of a reading may belong to another one there. */
  async #followInEra(ends) {
    const { era } = this.#current;
    const updates = [];
    try {
      for (const row of this.outbox.readings().filter(isFollowed)) {
        if (performance.now() > ends) break;
        const progress = await this.#readProgress(row, Math.max(1000, ends - performance.now()));
        if (this.#current.era !== era) break;
        updates.push([row.seq, progress]);
      }
    } catch (error) {
      if (!(error instanceof Refused) || this.#current.era === era) throw error;
    } finally {
      this.outbox.updateAll(updates);
    }
    return this.#current.era === era;
  }

  async #readProgress(row, timeoutMs) {
    const known = {};
    if (row.settlement === null) {
      const state = await this.client.get(`/v1/readings/${row.market}/${row.number}`, {}, timeoutMs);
      if (!state.receipt) return { detail: state.status }; // pending, or waiting for an earlier one
      const { leaf, final, body } = state.receipt;
      if (state.status !== "settled") {
        return { fate: FATE.closed, leaf, final, detail: state.reason ? `${state.status}: ${state.reason}` : state.status };
      }
      Object.assign(known, { leaf, settlement: body.settlement, net: body.net });
    }
    const state = await this.client.get(`/v1/settlements/${row.market}/${known.settlement ?? row.settlement}`, {}, timeoutMs);
    const fate = { released: FATE.released, rehearsal: FATE.closed }[state.status] ?? FATE.settled;
    // An open dispute holds a part of the money, also after the release of the rest.
    const final = state.receipts.at(-1).final && !state.disputes;
    return { ...known, fate, detail: settlementDetail(state), final };
  }

  /**
   * Fetches the receipt of a closed reading and checks that it belongs to this reading.
   * @returns {Promise<{file: Buffer, receipt: Receipt}>}
   * @param {number} seq
   */
  async receipt(seq, timeoutMs = 40_000) {
    const row = this.outbox.reading(seq);
    if (row.former) {
      throw new TallyvaultError(`reading ${seq} is ${formerPlace(row.former)}, whose archive has its receipt: `
        + `tallyvault receipt get --archive MIGRATION ${row.former.leaf ?? "LEAF"}`);
    }
    if (row.leaf === null) throw new TallyvaultError(`reading ${seq} is ${row.fate}: it has a receipt when it is closed or settled`);
    const file = await this.client.getBytes(`/v1/receipts/${row.leaf}.tlog-proof`, { wait: "final" }, timeoutMs);
    const receipt = verifyProof(await this.client.history(), file);
    if (!receipt.provesReading(row.identity)) {
      throw new EvidenceError(PART.leaf, `the receipt at leaf ${row.leaf} does not belong to reading ${row.number} of ${row.meter}`);
    }
    return { file, receipt };
  }

  /**
   * Where the money of the provider is now, next to the settled readings of this outbox and their net.
   *
   * unknown lists unreleased settlements of the provider that include no reading of this outbox.
   */
  async position() {
    return this.#summary("position");
  }

  /** @param {string} route @returns {Promise<Summary>} */
  async #summary(route) {
    const { keys } = await this.client.get("/v1/keys", { key: this.#key.id });
    const provider = keys[0].principal;
    const lines = [];
    const query = { limit: 1000 };
    let page;
    do {
      page = await this.client.get(`/v1/providers/${provider}/${route}`, query);
      lines.push(...page.lines);
      query.after = page.next;
    } while (page.next);
    const known = new Map(this.outbox.readings().filter((r) => r.settlement !== null).map((r) => [`${r.market}/${r.settlement}`, r]));
    const paid = [...known.values()].filter((r) => ["held", "released"].includes(r.detail.split(",")[0]));
    return {
      provider, totals: page.totals, readings: paid.length, net: sum(paid.map((r) => r.net)),
      unknown: lines.map((line) => `${line.market}/${line.number}`).filter((name) => !known.has(name)),
    };
  }

  // Deprecated

  /** @deprecated Use position. @returns {Promise<Summary>} */
  async statement() {
    return this.#summary("statement");
  }

  /** The client, or the parts that a replacement for it lacks if that was written for v0.1.0. @returns {Client | typeof NO_ERAS} */
  get #current() {
    return this.client.recoveries ? this.client : NO_ERAS;
  }
}

/** @typedef {{provider: string, totals: Record<string, string>, readings: number, net: string, unknown: string[]}} Summary */

/** Where the money of a settlement is, and what disputes concern or have refunded. */
const settlementDetail = ({ status, disputes, refunded }) =>
  status + (disputes ? ", disputed" : "") + (refunded ? `, ${refunded} refunded` : "");

/** The sum of decimal strings. */
const sum = (amounts) => String(amounts.reduce((total, amount) => total + BigInt(amount), 0n));

/** Whether a stored envelope is undamaged, and signed with one of the keys. */
function isSigned(envelope, keys) {
  try {
    parseReading(envelope, keys);
    return true;
  } catch (error) {
    if (error instanceof Refused) return false;
    throw error;
  }
}

function causeOf(refused) {
  const values = Object.entries(refused.fields).map(([name, value]) => `${name} ${value}`).join(", ");
  return (refused.why || refused.detail) + (values ? ` (${values})` : "");
}

// ---------------------------------------------------------------------------
// Commands

const HELP = `Meter readings for a Tallyvault committee.

  node tallyvault.mjs VERB [FLAGS]

  add        store measurements: --meter M --register N [--measured-at TIME]; without --meter, JSON lines from standard input
  send       send stored readings until all are accepted or refused: [--for SECONDS]
  follow     read the progress of accepted readings: [--for SECONDS] [--until-done]
  run        store JSON lines from standard input, send and follow until stopped: [--every SECONDS]
  show       list readings with their progress (column fate): [--json]
  retry      send a refused reading again, after its cause was removed: SEQ
  prune      delete finished readings: --before TIME
  receipt    fetch and verify the receipt of a reading: SEQ --out FILE [--chain FILE]
  position   compare the provider's money with this outbox: [--json]
  verify     verify receipt files, without a network: --genesis FILE [--chain FILE] | --policy FILE, FILE...
  token      print a token for reading the API, valid for five minutes
  get        read the API as the owner of a key: PATH [--chain FILE]; the file keeps the policy chain for the next call

  --outbox FILE        the outbox (default: outbox.log)
  --genesis FILE       the cluster's signed genesis
  --genesis-hash HEX   its SHA-256, if you got it from another source
  --key FILE           the provider's key file
  --node URL           https URL of a node, repeatable (default: follow the committee)
  --via URL            https URL of a current node, if all known ones were replaced; repeatable
  --market NAME        default: energy

TIME is unix milliseconds, or RFC 3339 with an offset. A register counts the meter's smallest unit.
Exit status: 0 done, 1 refused, 2 usage, 3 some readings are still open.`;

const FLAGS = {
  outbox: "string", genesis: "string", "genesis-hash": "string", key: "string", market: "string", meter: "string", register: "string",
  "measured-at": "string", for: "string", every: "string", before: "string", out: "string", chain: "string", policy: "string",
  json: "boolean", "until-done": "boolean",
};

class Usage extends Error {}

function requireFlags(flags, ...names) {
  for (const name of names) if (flags[name] === undefined) throw new Usage(`--${name} is missing`);
}

/** Parses unix milliseconds, or RFC 3339 with an offset. */
function timeOf(text) {
  if (/^[0-9]{1,15}$/.test(text)) return Number(text);
  const ms = /([Zz]|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : NaN;
  if (Number.isNaN(ms)) throw new Usage(`${text} is not a time: give unix milliseconds, or a time like 2026-01-31T12:30:00Z`);
  return ms;
}

function secondsOf(text, otherwise) {
  const seconds = Number(text ?? otherwise);
  if (!(seconds >= 0)) throw new Usage(`${text} is not a number of seconds`);
  return seconds * 1000;
}

const genesisOf = (flags) => {
  requireFlags(flags, "genesis");
  return Genesis.load(flags.genesis, flags["genesis-hash"]);
};

const keyFrom = (flags) => {
  requireFlags(flags, "key");
  return Key.load(flags.key);
};

const LOCK_POLL_MS = 20;
const WAIT_FOR_WRITE_MS = 10_000; // of an add
const WAIT_FOR_SEND_MS = 90_000; // which takes up to a minute by default
const MAX_WAITING_ARRIVALS = 1024; // of up to 64 KiB each

/**
 * Opens the outbox, and waits while another program has locked it.
 * @template T
 * @param {() => T} open
 * @param {number} waitMs
 * @param {() => boolean} waitsLonger the time counts only while this returns false
 * @returns {Promise<T>}
 */
async function whenUnlocked(open, waitMs = WAIT_FOR_WRITE_MS, waitsLonger = () => false) {
  const began = performance.now();
  let ends = began + waitMs;
  let isReported = false;
  for (;;) {
    try {
      return open();
    } catch (error) {
      if (error.code !== OUTBOX_LOCKED) throw error;
      if (waitsLonger()) ends = performance.now() + waitMs;
      if (performance.now() > ends) throw error;
    }
    if (!isReported && performance.now() - began > 1000) {
      log('waiting for another program to close the outbox; "run" keeps it open until you stop it');
      isReported = true;
    }
    await sleep(LOCK_POLL_MS);
  }
}

async function withGateway(flags, clock, use) {
  const [genesis, key] = [genesisOf(flags), keyFrom(flags)];
  const gateway = await whenUnlocked(() => new Gateway(flags.outbox, genesis, key, { urls: flags.node, via: flags.via, clock }));
  try {
    return await use(gateway);
  } finally {
    gateway.close();
  }
}

async function withOutbox(flags, clock, use, waitMs, waitsLonger) {
  const outbox = await whenUnlocked(() => new Outbox(flags.outbox, clock), waitMs, waitsLonger);
  try {
    return use(outbox);
  } finally {
    outbox.close();
  }
}

/** Parses a measurement from a line of JSON. */
function measurementIn(line, number, market) {
  try {
    const m = strictJSON(line, false);
    check(isObject(m) && m.meter && m.register !== undefined, m, "meter or register is missing");
    if (typeof m.register === "number") integer(m.register);
    else check(isString(m.register) && m.register.trim() !== "", m, "the register is not a number"); // BigInt makes 0 of "" and false
    return {
      market: m.market ?? market, meter: string(m.meter), register: BigInt(m.register), clockSync: m.clock_sync, meterStatus: m.meter_status,
      measuredAt: m.measured_at === undefined ? undefined : timeOf(String(m.measured_at)),
    };
  } catch (error) {
    throw new TallyvaultError(`line ${number}: it must be like {"meter": ..., "register": ..., "measured_at": ...}: ${error.message}`);
  }
}

function sequenceIn(rest) {
  if (rest.length !== 1 || !/^[1-9][0-9]*$/.test(rest[0])) throw new Usage("give the number of one reading, as show prints it");
  return Number(rest[0]);
}

const log = (text) => process.stderr.write(text + "\n");
const print = (text) => process.stdout.write(text + "\n");

/** The policy chain in a file: the file itself, or the member chain of the JSON that /v1/policy returns. @param {Buffer} file @returns {Buffer} */
function chainIn(file) {
  try {
    return Buffer.from(string(strictJSON(file, false).chain));
  } catch {
    return file;
  }
}

/** @param {Summary} summary @param {boolean | undefined} json @returns {number} the exit status */
function printSummary(summary, json) {
  if (json) {
    print(JSON.stringify(summary));
    return 0;
  }
  print(`${summary.provider}: ` + Object.entries(summary.totals).map(([name, amount]) => `${name.replaceAll("_", " ")} ${amount}`).join(", "));
  print(`this outbox: ${summary.readings} readings paid for, net ${summary.net}, which ` + (summary.net === summary.totals.credited
    ? "agrees" : "differs: run follow first; readings of other outboxes and deleted ones are missing here"));
  if (summary.unknown.length) print(`settlements without a reading in this outbox: ${summary.unknown.join(", ")}`);
  return 0;
}

function printReceipt(name, receipt) {
  const body = parsePart(PART.leaf, () => receipt.body);
  print(`${name}: verified, leaf ${receipt.index} of ${receipt.checkpoint.size}, cosigned by ${receipt.cosigners.join(", ")}`);
  if (body) print("  " + receipt.leaf.toString());
}

function formatRow(row) {
  const fate = row.fate + (row.final ? ", final" : "");
  const rest = [row.detail, row.recovery, row.net === null ? "" : `net ${row.net}`, row.former && `(${formerPlace(row.former)})`]
    .filter(Boolean).join(" ");
  return [String(row.seq).padStart(6), row.meter.padEnd(20), row.register.padStart(14), utc(row.measuredAt), fate.padEnd(16),
    (row.number ? `number ${row.number}` : "").padEnd(14), rest].join("  ").trimEnd();
}

/** A row of show --json. The example in Python prints the same members. */
function toMembers(r) {
  return {
    seq: r.seq, market: r.market, meter: r.meter, register: r.register, measured_at: r.measuredAt, clock_sync: r.clockSync,
    meter_status: r.meterStatus, fate: r.fate, nonce: r.nonce, identity: r.identity, number: r.number, detail: r.detail,
    recovery: r.recovery, code: r.code, leaf: r.leaf, settlement: r.settlement, net: r.net, final: r.final, former: r.former, done: isDone(r),
  };
}

function logObstacle({ obstacle }) {
  if (obstacle) log(`no answer: ${obstacle.message}`);
}

/** Names each wait for prices that is not logged yet, and returns all of them. @param {Outbox} outbox @param {string[]} logged */
function logPriceWaits(outbox, logged = []) {
  const waits = new Map([...outbox.unpriced().values()].map((row) => [`${row.market} ${row.detail}`, row]));
  for (const [wait, row] of waits) {
    if (!logged.includes(wait)) log(`market ${row.market}: ${outbox.countOpenSince(row)} held since ${utc(row.measuredAt)}; the oldest ${row.detail}`);
  }
  return [...waits.keys()];
}

/** @typedef {{number: number, text: string, arrived?: {localMs: number, originMs?: number}}} Line */

/**
 * Yields the lines that have arrived together, without blank ones. The last line needs no line break.
 * @param {Readable} stream
 * @returns {AsyncGenerator<Line[]>}
 */
async function* arrivalsIn(stream) {
  let count = 0;
  let rest = "";
  for await (const chunk of stream.setEncoding("utf8")) {
    const texts = (rest + chunk).split(/\r?\n|\r(?!$)/); // a CR at the end may be half of a CRLF
    rest = texts.pop();
    yield texts.map((text, i) => ({ number: count + i + 1, text })).filter(({ text }) => text.trim() !== "");
    count += texts.length;
  }
  if (rest.trim() !== "") yield [{ number: count + 1, text: rest }];
}

/**
 * Stores the good lines with one sync.
 * @param {Outbox} outbox
 * @param {Line[]} lines
 * @param {string} market
 * @returns {{seqs: number[], errors: string[]}} the numbers of the readings, and a message for each other line
 */
function storeLines(outbox, lines, market) {
  const good = [];
  const errors = new Map(); // by the number of the line
  for (const { number, text, arrived } of lines) {
    const measurement = resultOrError(() => measurementIn(text, number, market));
    if (measurement instanceof TallyvaultError) errors.set(number, measurement.message);
    else good.push({ number, measurement: { ...measurement, [ARRIVED]: arrived } });
  }
  const seqs = [];
  for (const [i, result] of outbox.addEach(good.map((line) => line.measurement)).entries()) {
    const { number } = good[i];
    if (result instanceof TallyvaultError) errors.set(number, `line ${number}: ${result.message}`);
    else seqs.push(result);
  }
  return { seqs, errors: lines.flatMap(({ number }) => errors.get(number) ?? []) };
}

/**
 * Yields the arrivals that have lines, each line with its local time.
 * @param {Readable} stream
 * @param {Clock} clock
 * @returns {AsyncGenerator<Line[]>}
 */
async function* timedArrivalsIn(stream, clock) {
  for await (const lines of arrivalsIn(stream)) {
    const arrived = { localMs: clock.localMs(), originMs: clock._originMs };
    if (lines.length > 0) yield lines.map((line) => ({ ...line, arrived }));
  }
}

/**
 * Stores the lines of a pipe or terminal as they arrive. It locks the outbox only while it writes.
 * @param {{outbox: string, market: string}} flags
 * @param {Clock} clock
 * @returns {Promise<number>} the exit status
 */
async function addArriving(flags, clock) {
  let [received, stored, lastSeq] = [0, 0, 0];
  // The queue reads ahead, so lines get their own times also while another program has the outbox.
  const queue = Readable.from(timedArrivalsIn(process.stdin, clock), { highWaterMark: MAX_WAITING_ARRIVALS });
  const takeQueued = () => Array.from({ length: queue.readableLength }, () => queue.read()).flat();
  const isReading = () => !process.stdin.readableEnded && queue.readableLength < MAX_WAITING_ARRIVALS;
  try {
    for await (const first of queue) {
      const store = (outbox) => storeLines(outbox, [...first, ...takeQueued()], flags.market);
      const { seqs, errors } = await withOutbox(flags, clock, store, WAIT_FOR_SEND_MS, isReading);
      for (const message of errors) log(`error: ${message}`);
      received += seqs.length + errors.length;
      stored += seqs.length;
      lastSeq = seqs.at(-1) ?? lastSeq;
      await sleep(2 * LOCK_POLL_MS); // a program that waits for the outbox gets its turn
    }
  } finally {
    process.stdin.destroy(); // after an error, an open pipe would keep this program running
  }
  if (received === 0) await withOutbox(flags, clock, () => {}); // an empty input also creates the file
  logStored(stored, lastSeq);
  return stored === received ? 0 : 1;
}

/** @param {number} count @param {number | undefined} lastSeq @returns {void} */
function logStored(count, lastSeq) {
  log(`stored ${count}` + (count === 1 ? `: reading ${lastSeq}` : ""));
}

const VERBS = {
  async add(flags, rest, clock) {
    const measurements = [];
    if (flags.meter !== undefined) {
      requireFlags(flags, "register");
      if (!/^[0-9]{1,20}$/.test(flags.register)) throw new Usage("--register is a whole number of the meter's smallest unit");
      const at = flags["measured-at"];
      measurements.push({ market: flags.market, meter: flags.meter, register: flags.register, measuredAt: at && timeOf(at) });
    } else if (fs.fstatSync(0).isFile()) { // a file has an end, so it can be stored all or none
      for await (const lines of arrivalsIn(process.stdin)) {
        for (const { number, text } of lines) measurements.push(measurementIn(text, number, flags.market));
      }
    } else {
      return addArriving(flags, clock);
    }
    const seqs = await withOutbox(flags, clock, (outbox) => outbox.addAll(measurements));
    logStored(seqs.length, seqs.at(-1));
    return 0;
  },

  send: (flags, rest, clock) => withGateway(flags, clock, async (gateway) => {
    const left = await gateway.send(secondsOf(flags.for, 60));
    logObstacle(gateway);
    logPriceWaits(gateway.outbox);
    log(`${left} still open`);
    return left ? 3 : 0;
  }),

  follow: (flags, rest, clock) => withGateway(flags, clock, async (gateway) => {
    const ends = performance.now() + secondsOf(flags.for, 30);
    const remaining = () => Math.max(1000, ends - performance.now());
    let left = await gateway.follow(remaining());
    while (flags["until-done"] && left && performance.now() < ends) {
      await sleep(1000);
      left = await gateway.follow(remaining());
    }
    logObstacle(gateway);
    const unsent = gateway.outbox.countOpen();
    log(`${left} not final yet${unsent ? `, ${unsent} still to be sent` : ""}`);
    return (left || unsent) && flags["until-done"] ? 3 : 0;
  }),

  run: (flags, rest, clock) => withGateway(flags, clock, async (gateway) => {
    const every = secondsOf(flags.every, 10);
    (async () => {
      for await (const lines of arrivalsIn(process.stdin)) {
        for (const message of storeLines(gateway.outbox, lines, flags.market).errors) log(message);
      }
    })();
    for (let logged = []; ;) {
      try {
        await gateway.send(every);
        logObstacle(gateway);
        logged = logPriceWaits(gateway.outbox, logged);
        await gateway.follow(every);
        logObstacle(gateway);
        if (!gateway.obstacle) await gateway.client.get("/v1/reader", {}, every); // an idle gateway also learns of a change of the committee
      } catch (error) {
        if (error instanceof Unavailable) log(`no answer: ${error.message}`);
        else if (error instanceof Refused) log(`${error.message} ${error.recovery}`);
        else throw error;
      }
      await sleep(every);
    }
  }),

  async show(flags, rest, clock) {
    const rows = await withOutbox(flags, clock, (outbox) => outbox.readings());
    for (const row of rows) print(flags.json ? JSON.stringify(toMembers(row)) : formatRow(row));
    return 0;
  },

  async retry(flags, rest, clock) {
    const seq = sequenceIn(rest);
    await withOutbox(flags, clock, (outbox) => {
      const { fate } = outbox.reading(seq);
      if (fate !== FATE.refused) throw new TallyvaultError(`reading ${seq} is ${fate}, not refused`);
      outbox.requeue(seq, { skewed: 0, detail: "", recovery: "", code: "" });
    });
    return 0;
  },

  async prune(flags, rest, clock) {
    requireFlags(flags, "before");
    log(`deleted ${await withOutbox(flags, clock, (outbox) => outbox.prune(timeOf(flags.before)))}`);
    return 0;
  },

  receipt: (flags, rest, clock) => withGateway(flags, clock, async (gateway) => {
    requireFlags(flags, "out");
    const { file, receipt } = await gateway.receipt(sequenceIn(rest));
    fs.writeFileSync(flags.out, file);
    if (flags.chain) fs.writeFileSync(flags.chain, (await gateway.client.get("/v1/policy", { format: "json" })).chain);
    printReceipt(flags.out, receipt);
    return 0;
  }),

  position: (flags, rest, clock) => withGateway(flags, clock, async (gateway) => printSummary(await gateway.position(), flags.json)),

  // Deprecated: use position.
  statement: (flags, rest, clock) => withGateway(flags, clock, async (gateway) => printSummary(await gateway.statement(), flags.json)),

  verify(flags, rest) {
    if ((flags.genesis === undefined) === (flags.policy === undefined)) throw new Usage("give either --genesis or --policy");
    if (rest.length === 0) throw new Usage("give at least one receipt file");
    const verifier = flags.policy
      ? new PolicyFile(readLimited(flags.policy, MAX_POLICY).toString())
      : new History(genesisOf(flags), flags.chain ? chainIn(readLimited(flags.chain, MAX_CHAIN)) : undefined);
    let refused = 0;
    for (const name of rest) {
      try {
        printReceipt(name, verifyProof(verifier, readLimited(name, MAX_FILE)));
      } catch (error) {
        if (!(error instanceof EvidenceError)) throw error;
        refused++;
        print(`${name}: REFUSED: ${error.message}`);
      }
    }
    return refused ? 1 : 0;
  },

  token(flags, rest, clock) {
    print(token(keyFrom(flags), genesisOf(flags).cluster, clock.nowMs() / 1000));
    return 0;
  },

  async get(flags, rest, clock) {
    if (rest.length !== 1) throw new Usage("give one path, such as /v1/meters");
    const client = new Client(genesisOf(flags), keyFrom(flags), { urls: flags.node, via: flags.via, chainFile: flags.chain, clock });
    try {
      process.stdout.write(await client.getBytes(rest[0]));
    } finally {
      client.close();
    }
    return 0;
  },
};

/**
 * Runs one command and returns its exit status. Tests pass a wrong clock.
 * @param {string[]} words
 */
export async function main(words, clock = new Clock()) {
  try {
    const options = Object.fromEntries(Object.entries(FLAGS).map(([name, type]) => [name, { type }]));
    /** @type {{type: "string", multiple: true}} */
    const list = { type: "string", multiple: true };
    const { values, positionals: [verb, ...rest] } = parseArgs({
      args: words, allowPositionals: true, options: { ...options, node: list, via: list, help: { type: "boolean", short: "h" } },
    });
    if (values.help || verb === "help" || verb === undefined) {
      print(HELP);
      return verb === undefined && !values.help ? 2 : 0;
    }
    if (!Object.hasOwn(VERBS, verb)) throw new Usage(`there is no verb ${verb}: see help`);
    return await VERBS[verb]({ outbox: "outbox.log", market: "energy", ...values }, rest, clock);
  } catch (error) {
    if (error instanceof Refused) {
      log(`refused: ${error.message}${error.recovery ? "\n" + error.recovery : ""}`);
      return 1;
    }
    if (error instanceof Unavailable) {
      log(`no answer: ${error.message}`);
      return 3;
    }
    if (error instanceof Usage || error.code?.startsWith("ERR_PARSE_ARGS")) {
      log(`usage: ${error.message}`);
      return 2;
    }
    if (error instanceof TallyvaultError || error.syscall) {
      log(`error: ${error.message}`);
      return 1;
    }
    throw error;
  }
}

/** Whether Node.js runs this file, rather than importing it. */
function isProgram() {
  try {
    return import.meta.url === pathToFileURL(fs.realpathSync(process.argv[1])).href;
  } catch {
    return false; // imported from something other than a file
  }
}

// ---------------------------------------------------------------------------
// Deprecated: names of release v0.1.0. Its methods are at the ends of their classes, under the same mark.

/** @deprecated Use FIRST_ERA. */
export const ERA_ZERO = FIRST_ERA;

/** A client of v0.1.0 has one era, believes the time of one node, and gets one reading in each command. */
const NO_ERAS = { era: FIRST_ERA, recoveries: [], follows: async () => false, confirmsTime: async () => true };

/** @deprecated Use isValidSignature. @param {Buffer} publicKey @param {Buffer} message @param {Buffer} signature @returns {boolean} */
export function verifies(publicKey, message, signature) {
  return isValidSignature(publicKey, message, signature);
}

/**
 * @deprecated Use parseReading, which also reads commands with many readings.
 * @param {Buffer | string} text @param {Map<string, Buffer>} keys @returns {Record<string, any>}
 */
export function openReading(text, keys) {
  if (Envelope.parse(text).payloadType !== READING_TYPE) throw new Refused({ code: "MalformedPayload", detail: "not a command with one reading" });
  return parseReading(text, keys);
}

/** Policy.parse: the policy of a committee, in the one text that Policy.lines gives it, after any comments. @param {string} text @returns {Policy} */
function committeePolicy(text) {
  const { logs: [[origin, logKey] = []], witnesses, groups } = new PolicyFile(text);
  return parsePart(PART.policy, () => {
    const why = "not the policy of a committee alone: read it with PolicyFile";
    const policy = new Policy(origin, logKey, [...witnesses.values()], check(groups.has("committee"), groups.get("committee"), why).needed);
    return check(text.replace(/^(#[^\n]*\n)*/, "") === [...policy.lines(), ""].join("\n"), policy, why);
  });
}

/**
 * Gateway.next: gives a command the members of its reading, without listing them. A command with several has only envelope and nonce.
 * @param {[string, Reading[]]} command @returns {[string, Reading[]]}
 */
function asReading(command) {
  const [envelope, rows] = command;
  const members = rows.length === 1 ? rows[0] : { envelope, nonce: rows[0].nonce };
  return Object.defineProperties(command, Object.fromEntries(Object.entries(members).map(([name, value]) => [name, { value }])));
}

/** Receipt.isAbout: whether a receipt of readings has only one. @param {Receipt} receipt @returns {boolean} */
const citesOne = ({ body }) => body.kind === "reading" || body.readings.count === "1";

/**
 * Outbox.update with the member envelope: stores it as the command of the reading.
 * @param {number} seq @param {Partial<Reading>} members @returns {Change[]}
 */
function withCommand(seq, { envelope, ...others }) {
  const command = envelope ? Envelope.parse(envelope).identity : null;
  return [...(command ? [{ command, envelope }] : []), { seq, set: { command, ...others } }];
}

if (isProgram()) process.exitCode = await main(process.argv.slice(2));
