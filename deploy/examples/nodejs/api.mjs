/**
 * The whole API of a Tallyvault committee, for the owner of one key. It needs tallyvault.mjs.
 *
 *     import { connect } from "tallyvault/api";
 *     const ann = connect("genesis.json", "ann.key");
 *     console.log(await ann.get("/v1/treasury/balance"));
 *     await ann.submit("propose", { title: "Roof repair", destination: "provider/sunny", amount: 1250 });
 *     ann.close();
 *
 * This file has no list of commands. It reads the JSON Schema of each one from the cluster.
 *
 * @module tallyvault/api
 */

import crypto from "node:crypto";
import http from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

import * as tv from "./tallyvault.mjs";

/** @typedef {Record<string, any>} Document a JSON object */
/** @typedef {{urls?: string[], lane?: string}} Options */
/** @typedef {{position: string, event: Document | null}} Block a part of a stream; some have only a position */

/** The command line uses the lanes 14 and 15, and oracle agents count up from 0. */
export const DEFAULT_LANE = "13";
const COMMAND_TTL_MS = 600_000;
const MAX_SILENCE_MS = 25_000; // of a stream; a node sends its position every 10 s
const MAX_EVENT = 1 << 20;

const FILLED_IN = ["cluster", "era", "lane", "nonce", "issued_at", "expires_at", "signer", "salt"];
/** @type {Record<string, bigint>} */
const DECIMAL_BITS = { "#/$defs/Uint64": 64n, "#/$defs/Amount": 128n };

/** A command that does not match its schema. Nothing was signed. */
export class InvalidCommand extends tv.TallyvaultError {}

/** A signed command that may have taken effect. Pass its envelope to ApiClient.send. */
export class OutcomeUnknown extends tv.Unavailable {
  /** @param {tv.Envelope} envelope @param {Error} cause */
  constructor(envelope, cause) {
    super(`the outcome of command ${envelope.identity} is unknown (${cause.message}): send the same envelope again`);
    this.envelope = envelope;
  }
}

/**
 * Returns a client for the owner of a key file. The first request opens a connection.
 * @param {string} genesisFile @param {string} keyFile @param {Options} options
 */
export function connect(genesisFile, keyFile, options = {}) {
  return new ApiClient(tv.Genesis.load(genesisFile), tv.Key.load(keyFile), options);
}

/** A Client that also signs commands and follows events. */
export class ApiClient extends tv.Client {
  /** @type {Map<string, Document>} */
  #schemas = new Map();
  /** @type {Map<string, tv.Envelope>} the commands of submit without an outcome, by name and fields */
  #unknown = new Map();
  /** @type {Promise<unknown>} */
  #lastSubmit = Promise.resolve();

  /** @param {tv.Genesis} genesis @param {tv.Key} key @param {Options} options */
  constructor(genesis, key, { urls, lane = DEFAULT_LANE } = {}) {
    super(genesis, key, { urls });
    this.key = key;
    this.lane = lane;
  }

  /**
   * Signs a command, sends it, and returns its accepted outcome. Concurrent calls take turns, because they share a lane.
   *
   * It throws InvalidCommand, Refused, OutcomeUnknown, or Unavailable if nothing can take effect.
   * After OutcomeUnknown, the same call on this client sends the same bytes again.
   * @param {string} name @param {Document} fields
   * @returns {Promise<Document>}
   */
  submit(name, fields = {}, timeoutMs = 60_000) {
    const outcome = this.#lastSubmit.then(() => this.#submit(name, fields, performance.now() + timeoutMs));
    this.#lastSubmit = Promise.allSettled([outcome]);
    return outcome;
  }

  /** @param {string} name @param {Document} fields @param {number} deadline */
  async #submit(name, fields, deadline) {
    const body = await this.#body(name, fields, deadline);
    const call = name + JSON.stringify(body);
    for (;;) {
      const envelope = this.#unknown.get(call) ?? (await this.#sign(name, body, deadline));
      this.#unknown.set(call, envelope);
      try {
        return await this.send(envelope, left(deadline));
      } catch (error) {
        if (hasCode(error, "WrongEra")) await this.history(left(deadline)); // the next command is for the new era
        if (!hasCode(error, "NonceReplay") || !left(deadline)) throw error;
      }
      // Another command has used the nonce, so these bytes can never take effect.
      await sleep(tv.pauseMs(0));
    }
  }

  /**
   * Signs a command with the lane's next nonce, for a caller who stores it before send.
   * @param {string} name @param {Document} fields
   */
  async sign(name, fields = {}, timeoutMs = 60_000) {
    const deadline = performance.now() + timeoutMs;
    return this.#sign(name, await this.#body(name, fields, deadline), deadline);
  }

  /**
   * Sends a signed command until it is accepted, or throws Refused or OutcomeUnknown. It never signs a command.
   * @param {tv.Envelope} envelope
   */
  async send(envelope, timeoutMs = 60_000) {
    this.genesis.checkCurrent();
    const result = await this.#confirmedResult(envelope, performance.now() + timeoutMs);
    for (const [call, other] of this.#unknown) {
      if (other.identity === envelope.identity) this.#unknown.delete(call);
    }
    if (!result.accepted) throw new tv.Refused({ code: result.code, logged: "entry" in result, ...result }, result.status);
    return result;
  }

  /**
   * Waits until a journal leaf is final. Returns its proof file and the verified content.
   * @param {number | string} leaf
   */
  async receipt(leaf, timeoutMs = 60_000) {
    await this.#laneState(performance.now() + timeoutMs); // a follower of an older release has a new leaf only after such a read
    const file = await this.getBytes(`/v1/receipts/${leaf}.tlog-proof`, { wait: "final" }, timeoutMs);
    const receipt = tv.verifyProof(await this.history(timeoutMs), file);
    if (receipt.index !== Number(leaf)) throw new tv.EvidenceError(tv.PART.index, `the node sent leaf ${receipt.index} instead of ${leaf}`);
    return { file, receipt };
  }

  /**
   * Yields the events of /v1/events. After a break it continues at another node, for up to timeoutMs.
   * @param {Document} query
   * @returns {AsyncGenerator<Document>}
   */
  async *events(query = {}, timeoutMs = 60_000) {
    const { era } = await this.history(timeoutMs);
    const parameters = new URLSearchParams(query);
    let deadline = performance.now() + timeoutMs;
    for (let failures = 0; ; failures++) {
      try {
        for await (const { position, event } of this.#stream(era, parameters)) {
          parameters.set("after", position);
          if (event) yield event;
          deadline = performance.now() + timeoutMs;
          failures = 0;
        }
      } catch (error) {
        if (!(error instanceof tv.Unavailable) || !left(deadline)) throw error;
        this._nextNode();
        await sleep(tv.pauseMs(failures, error.retryAfterMs));
      }
    }
  }

  /**
   * Yields the blocks of one connection, and throws Unavailable at its end.
   * @param {string} era @param {URLSearchParams} parameters
   */
  async *#stream(era, parameters) {
    await this.get("/v1/reader", {}, 0); // finds a working node, and corrects the clock for the token
    if (this.era !== era) {
      throw new tv.TallyvaultError("the cluster has entered a new era, which uses the numbers of lost leaves again: choose a new position");
    }
    const [node] = this._nodes;
    const token = tv.token(this.key, this.genesis.cluster, this.clock.nowMs() / 1000);
    let socket;
    try {
      socket = await node.open();
      yield* blocks(await requestStream(socket, new URL(`/v1/events?${parameters}`, node.url), token));
    } catch (error) {
      throw error instanceof tv.TallyvaultError ? error : new tv.Unavailable(`${node.url}: ${error}`);
    } finally {
      socket?.destroy();
    }
    throw new tv.Unavailable(`${node.url}: the stream of events ended`);
  }

  /** @param {string} name @param {number} deadline @returns {Promise<Document>} */
  async #schema(name, deadline) {
    const unknown = new InvalidCommand(`the cluster has no command ${inspect(name)}: /reference on any node lists the commands`);
    if (!/^[a-z]+(_[a-z]+)*$/.test(name)) throw unknown;
    const title = name.replace(/(?:^|_)(.)/g, (_, letter) => letter.toUpperCase());
    try {
      const schema = this.#schemas.get(name) ?? (await this.get(`/v1/schemas/${title}Payload`, {}, left(deadline)));
      this.#schemas.set(name, schema);
      return schema;
    } catch (error) {
      throw hasCode(error, "NotFound") ? unknown : error;
    }
  }

  /**
   * Checks the caller's fields, and returns them as the payload has them.
   * @param {string} name @param {Document} fields @param {number} deadline
   */
  async #body(name, fields, deadline) {
    this.genesis.checkCurrent();
    const schema = await this.#schema(name, deadline);
    if (!schema.properties.nonce) {
      throw new InvalidCommand(`${name} is a multisig command, which several admins sign: see tallyvault command --help`);
    }
    const own = Object.fromEntries(Object.entries(schema.properties).filter(([field]) => !FILLED_IN.includes(field)));
    if (own.quality) fields = { quality: { clock_sync: "ntp", meter_status: "ok" }, ...fields };
    if (own.proof && fields.public_key instanceof tv.Key) fields = { ...fields, ...(await this.#possession(fields.public_key, deadline)) };
    return encodeObject(fields, { ...schema, properties: own }, name);
  }

  /**
   * Returns a new public key with the proof that the caller has its private key.
   * @param {tv.Key} key @param {number} deadline
   */
  async #possession(key, deadline) {
    const { principal, role } = await this.get("/v1/reader", {}, left(deadline));
    const claim = { cluster: this.genesis.cluster, principal, role, key: key.public.toString("hex") };
    const proof = key.sign(tv.pae(payloadType("possession"), Buffer.from(JSON.stringify(claim))));
    return { public_key: claim.key, proof: proof.toString("hex") };
  }

  /** @param {number} deadline @returns {Promise<Document>} */
  #laneState(deadline) {
    return this.get("/v1/lanes", { key: this.key.id, lane: this.lane, consistency: "linearizable" }, left(deadline));
  }

  /** @param {string} name @param {Document} body @param {number} deadline */
  async #sign(name, body, deadline) {
    const { lanes } = await this.#laneState(deadline);
    const now = this.clock.nowMs();
    /** @type {Document} */
    const header = {
      cluster: this.genesis.cluster,
      era: this.era,
      lane: this.lane,
      nonce: String(BigInt(lanes[0].last_nonce) + 1n),
      issued_at: now,
      // Without the random part, equal payments of two programs in one millisecond would be one command.
      expires_at: now + COMMAND_TTL_MS - crypto.randomInt(COMMAND_TTL_MS / 100),
      signer: this.key.id,
    };
    if (this.#schemas.get(name)?.properties.salt) header.salt = crypto.randomBytes(16).toString("hex");
    return tv.Envelope.sign(payloadType(name), Buffer.from(JSON.stringify({ ...header, ...body })), this.key);
  }

  /**
   * Returns an outcome or a problem. A refusal needs two nodes: a Byzantine one could provoke a second payment.
   * @param {tv.Envelope} envelope @param {number} deadline
   */
  async #confirmedResult(envelope, deadline) {
    /** @type {Map<string, Set<string>>} */
    const statedBy = new Map();
    for (let attempt = 0; ; attempt++) {
      const [node] = this._nodes;
      let obstacle = new tv.Unavailable("no second node has confirmed the refusal");
      try {
        const result = await this.#post(envelope, deadline);
        if (result.accepted && !result.refused?.length) return result;
        const nodes = statedBy.get(refusalsIn(result)) ?? new Set();
        statedBy.set(refusalsIn(result), nodes.add(node.url));
        if (nodes.size >= Math.min(2, this._nodes.length)) return result;
      } catch (error) { // a failed request says nothing about the command
        obstacle = error instanceof tv.Unavailable ? error : new tv.Unavailable(String(error));
      }
      if (this._nodes[0] === node) this._nextNode();
      const pause = tv.pauseMs(Math.floor(attempt / this._nodes.length), obstacle.retryAfterMs);
      if (pause > left(deadline)) throw new OutcomeUnknown(envelope, obstacle);
      await sleep(pause);
    }
  }

  /**
   * Returns one node's outcome or problem. Throws Unavailable if that decides nothing.
   * @param {tv.Envelope} envelope @param {number} deadline
   * @returns {Promise<Document>}
   */
  async #post(envelope, deadline) {
    const [line] = await this.postBatch([envelope.json()]);
    let result = line.outcome ?? line.problem ?? {};
    if (["Unavailable", "RateLimited"].includes(result.code)) {
      throw new tv.Unavailable(new tv.Refused(result).message, 1000 * (Number(result.fields?.retry_after_s) || 0));
    }
    // An earlier attempt may have succeeded, so the log decides.
    if (!result.accepted) result = (await this.#logged(envelope, deadline)) ?? result;
    if (!result.entry && !tv.CODES.has(result.code)) throw new tv.Unavailable(`a refusal with the unknown code ${result.code}`);
    if (result.entry && result.id !== envelope.identity) throw new tv.Unavailable("a node sent the outcome of another command");
    return result;
  }

  /**
   * Reads an outcome from a node that has applied all that the leader has.
   * @param {tv.Envelope} envelope @param {number} deadline
   * @returns {Promise<Document | null>}
   */
  async #logged(envelope, deadline) {
    const { index } = await this.#laneState(deadline);
    try {
      return await this.get(`/v1/commands/${envelope.identity}`, { min_index: index }, left(deadline));
    } catch (error) {
      if (hasCode(error, "NotFound")) return null;
      throw error;
    }
  }
}

/** @param {number} deadline */
const left = (deadline) => Math.max(0, deadline - performance.now());

/** @param {string} name */
const payloadType = (name) => `application/vnd.tallyvault.${name}.v1+json`;

/** @param {unknown} error @param {string} code */
const hasCode = (error, code) => error instanceof tv.Refused && error.code === code;

/**
 * The refusal of a command or of its readings, in a form that is equal on all nodes.
 * @param {{code?: string, refused?: Document[]}} result
 */
function refusalsIn({ code, refused = [] }) {
  return JSON.stringify([code, refused.map((kind) => [kind.code, kind.positions])]);
}

/**
 * Requests a stream over a connection with a pinned TLS key.
 * @param {import("node:net").Socket} socket @param {URL} url @param {string} token
 */
async function requestStream(socket, url, token) {
  socket.setTimeout(MAX_SILENCE_MS, () => socket.destroy(new Error("the stream is silent")));
  const headers = { Host: url.host, Authorization: `Bearer ${token}` };
  /** @type {http.IncomingMessage} */
  const response = await new Promise((resolve, reject) => {
    http.get({ createConnection: () => socket, path: url.pathname + url.search, headers }, resolve).on("error", reject);
  });
  if (response.statusCode === 200) return response.setEncoding("utf8");
  const refused = new tv.Refused(/** @type {{code: string}} */ (await json(response)), response.statusCode);
  if (refused.status !== 429 && refused.status < 500) throw refused;
  throw new tv.Unavailable(refused.message, 1000 * (Number(response.headers["retry-after"]) || 0));
}

/**
 * Parses server-sent events.
 * @param {AsyncIterable<string>} chunks
 * @returns {AsyncGenerator<Block>}
 */
async function* blocks(chunks) {
  let rest = "";
  for await (const chunk of chunks) {
    const texts = (rest + chunk).split("\n\n");
    rest = texts.pop() ?? "";
    for (const text of texts) {
      const block = Object.fromEntries(text.split("\n").map((line) => line.split(/: (.*)/s)));
      if (block.id && block.event !== "end") yield { position: block.id, event: JSON.parse(block.data ?? "null") };
    }
    if (rest.length > MAX_EVENT) return;
  }
}

/**
 * The type of a value, as JSON Schema names it.
 * @param {unknown} value
 */
function typeOf(value) {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  return Number.isSafeInteger(value) ? "integer" : typeof value;
}

/**
 * Checks a value against its schema, and writes large integers as decimal strings.
 * @param {any} value @param {Document} schema @param {string} path
 * @returns {unknown}
 */
function encode(value, schema, path) {
  /** @param {string} wanted */
  const invalid = (wanted) => new InvalidCommand(`${path} is ${inspect(value)}: give ${wanted}`);
  if (schema.$ref) {
    const bits = DECIMAL_BITS[schema.$ref];
    const isExact = ["integer", "bigint", "string"].includes(typeOf(value));
    if (!isExact || !/^(0|[1-9][0-9]{0,38})$/.test(value) || BigInt(value) >> bits) {
      throw invalid(`a whole number of the smallest unit, from 0 to 2^${bits}-1; from 2^53 on as a bigint`);
    }
    return String(value);
  }
  if (typeOf(value) !== schema.type) throw invalid(`a value of the type ${schema.type}`);
  if (schema.enum && !schema.enum.includes(value)) throw invalid(`one of ${schema.enum.join(", ")}`);
  if (Array.isArray(value)) return value.map((item, i) => encode(item, schema.items, `${path}[${i}]`));
  return schema.type === "object" ? encodeObject(value, schema, path) : value;
}

/** @param {Document} value @param {Document} schema @param {string} path */
function encodeObject(value, schema, path) {
  const known = Object.keys(schema.properties);
  for (const field of Object.keys(value)) {
    if (!known.includes(field)) throw new InvalidCommand(`${path} takes no field ${field}: its fields are ${known.join(", ")}`);
  }
  /** @type {Document} */
  const encoded = {};
  for (const field of known) {
    if (value[field] !== undefined && value[field] !== null) {
      encoded[field] = encode(value[field], schema.properties[field], `${path}.${field}`);
    } else if (schema.required?.includes(field)) {
      throw new InvalidCommand(`${path} needs the field ${field}`);
    }
  }
  return encoded;
}
