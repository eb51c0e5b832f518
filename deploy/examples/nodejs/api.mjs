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
import { inspect, isDeepStrictEqual } from "node:util";

import * as tv from "./tallyvault.mjs";

/** @typedef {Record<string, any>} Document a JSON object */
/** @typedef {{urls?: string[], lane?: number | string, via?: string[], chainFile?: string}} Options Client describes all but lane */
/** @typedef {{position: string, event: Document | null}} Block a part of a stream; some have only a position */

/** The command line uses the lanes 14 and 15, and oracle agents count up from 0. */
export const DEFAULT_LANE = "13";
const COMMAND_TTL_MS = 600_000;
const MAX_SILENCE_MS = 25_000; // of a stream; a node sends its position every 10 s
const MAX_EVENT = 1 << 20;
const MIN_TIME_MS = 1e11; // in 1973; a smaller time is in seconds
const MAX_TIMER_MS = 2 ** 31 - 1;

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

/** A call that equals a command with an unknown outcome. Nothing was signed or sent. */
export class CommandPending extends tv.TallyvaultError {
  /** @param {tv.Envelope} pending */
  constructor(pending) {
    super(
      `the equal command ${pending.identity} has an unknown outcome, so this call signed nothing. ` +
        "To retry that command, call send(error.pending). " +
        "To add a second one, call send(error.pending) until it is accepted or refused, and then repeat this call",
    );
    this.pending = pending; // not "envelope": a handler must not take it for the command of this call
  }
}

/** The end of a stream at a node that can prove a change of the committee. */
class CommitteeChanged extends tv.Unavailable {}

/**
 * Returns a client for the owner of a key file. The first request opens a connection.
 * @param {string} genesisFile @param {string} keyFile @param {Options} options
 */
export function connect(genesisFile, keyFile, options = {}) {
  let genesis;
  try {
    genesis = tv.Genesis.load(genesisFile);
  } catch (error) {
    if (!(error instanceof tv.Refused)) throw error;
    throw new tv.TallyvaultError(`${genesisFile} is not a genesis file: give the genesis first, and then the key`);
  }
  return new ApiClient(genesis, tv.Key.load(keyFile), options);
}

/** A Client that also signs commands and follows events. */
export class ApiClient extends tv.Client {
  /** @type {Map<string, Document>} */
  #schemas = new Map();
  /** @type {Map<string, tv.Envelope>} the sent commands without an outcome, by id */
  #unknown = new Map();
  /** @type {Map<string, bigint>} the nonces of the signed commands without an outcome, by id */
  #reserved = new Map();
  /** @type {Promise<void>} */
  #lastTurn = Promise.resolve();

  /** @param {tv.Genesis} genesis @param {tv.Key} key @param {Options} options */
  constructor(genesis, key, options = {}) {
    checkOptions(options);
    super(genesis, key, { urls: copy(options.urls), via: options.via, chainFile: options.chainFile });
    this.key = key;
    this.lane = String(options.lane ?? DEFAULT_LANE);
  }

  /**
   * Reads a response. Unlike in Client, the timeout also interrupts a request; the default only one that stands still.
   * @param {string} target @param {Document} query
   */
  async getBytes(target, query = {}, timeoutMs = tv._asDefault(30_000)) {
    const deadline = deadlineIn(timeoutMs);
    return this._read(this.#target(target, query), deadline, deadline);
  }

  /**
   * Checks a path and its parameters, and joins them.
   * @param {string} path @param {Document} query
   */
  #target(path, query) {
    if (!/^\/[!-~]*$/.test(path) || path.includes("#")) {
      throw wrongArgument("the path", path, "begin it with /, and percent-encode spaces and other special characters");
    }
    if (!isRecord(query)) throw wrongArgument("the query", query, "give an object");
    for (const [name, value] of Object.entries(query)) {
      if (!["string", "integer", "bigint", "boolean", "null", "undefined"].includes(typeOf(value))) {
        throw wrongArgument(`the parameter ${name}`, value, "give a string, an integer or a boolean");
      }
    }
    return this._withQuery(path, query);
  }

  /**
   * Signs a command, sends it, and returns its accepted outcome. Concurrent calls take turns, because they share a lane.
   *
   * It throws InvalidCommand, Refused, OutcomeUnknown, or Unavailable if nothing can take effect.
   * After OutcomeUnknown, an equal call throws CommandPending until send has found the outcome.
   * @param {string} name @param {Document} fields
   * @returns {Promise<Document>}
   */
  async submit(name, fields = {}, timeoutMs = tv._asDefault(60_000)) {
    const deadline = deadlineIn(timeoutMs);
    const copied = copy(fields);
    return this.#inTurn(deadline, notSigned(name), () => this.#submit(name, copied, deadline));
  }

  /**
   * Runs work after that of all earlier calls. If the deadline comes first, it throws late and never runs the work.
   * @template T
   * @param {number} deadline @param {Error} late @param {() => Promise<T>} work
   */
  #inTurn(deadline, late, work) {
    const result = before(deadline, late, this.#lastTurn).then(work);
    this.#lastTurn = Promise.allSettled([this.#lastTurn, result]).then(() => {});
    return result;
  }

  /** @param {string} name @param {Document} fields @param {number} deadline */
  async #submit(name, fields, deadline) {
    const body = await this.#body(name, fields, deadline);
    for (;;) {
      const envelope = await this.#sign(name, body, deadline);
      try {
        return await this.#send(envelope, deadline);
      } catch (error) {
        if (hasCode(error, "WrongEra")) await this.history(timeoutUntil(deadline)); // the next command is for the new era
        if (!hasCode(error, "NonceReplay") || !left(deadline)) throw error;
      }
      // Another command has used the nonce, so these bytes can never take effect.
      await sleep(Math.min(tv.pauseMs(0), left(deadline)));
    }
  }

  /**
   * Signs a command with the lane's next nonce, for a caller who stores it before send. Send several in the order of signing.
   * @param {string} name @param {Document} fields
   */
  async sign(name, fields = {}, timeoutMs = tv._asDefault(60_000)) {
    const deadline = deadlineIn(timeoutMs);
    const copied = copy(fields);
    return this.#inTurn(deadline, notSigned(name), async () => this.#sign(name, await this.#body(name, copied, deadline), deadline));
  }

  /**
   * Sends a signed command until it is accepted, or throws Refused or OutcomeUnknown. It never signs a command.
   * @param {tv.Envelope | string | Buffer} signed
   */
  async send(signed, timeoutMs = tv._asDefault(60_000)) {
    const deadline = deadlineIn(timeoutMs);
    this.genesis.checkCurrent();
    const envelope = envelopeOf(signed);
    const late = new OutcomeUnknown(envelope, new Error("earlier calls took all the time"));
    try {
      return await this.#inTurn(deadline, late, () => this.#send(envelope, deadline));
    } catch (error) {
      if (error === late) this.#unknown.set(envelope.identity, envelope); // an earlier process may have sent it
      throw error;
    }
  }

  /** @param {tv.Envelope} envelope @param {number} deadline */
  async #send(envelope, deadline) {
    this.#unknown.set(envelope.identity, envelope);
    const result = await this.#confirmedResult(envelope, deadline);
    this.#unknown.delete(envelope.identity);
    this.#reserved.delete(envelope.identity);
    if (!result.accepted) throw this.#refusal(envelope, result);
    return result;
  }

  /**
   * Makes an error from a confirmed refusal. Its message has the values behind the cause.
   * @param {tv.Envelope} envelope @param {Document} result
   */
  #refusal(envelope, result) {
    /** @type {Document & {code: string}} */
    const problem = { code: result.code, logged: "entry" in result, ...result };
    // Only the signer is sure to find its command in the log.
    if (result.code === "NonceReplay" && result.fields?.last_nonce && envelope.signedBy(this.key.public)) {
      problem.cause = "This command did not take effect and never will: another one has used or passed its nonce.";
      problem.recovery = "Sign it again, and send the commands of a lane in the order of signing.";
      problem.detail = "";
    }
    const values = Object.entries(result.fields ?? {}).map(([field, value]) => `${field} ${value}`);
    if (values.length) problem.detail ||= `${problem.cause ?? ""} (${values.join(", ")})`;
    return new tv.Refused(problem, result.status);
  }

  /**
   * Waits until a journal leaf is final. Returns its proof file and the verified content.
   * @param {number | string} leaf
   */
  async receipt(leaf, timeoutMs = tv._asDefault(60_000)) {
    const deadline = deadlineIn(timeoutMs);
    await this.#laneState(deadline); // a follower of an older release has a new leaf only after such a read
    const file = await this.getBytes(`/v1/receipts/${leaf}.tlog-proof`, { wait: "final" }, timeoutUntil(deadline));
    const receipt = tv.verifyProof(await this.history(timeoutUntil(deadline)), file);
    if (receipt.index !== Number(leaf)) throw new tv.EvidenceError(tv.PART.index, `the node sent leaf ${receipt.index} instead of ${leaf}`);
    return { file, receipt };
  }

  /**
   * Yields the events of /v1/events. After a break it continues at another node, for up to timeoutMs.
   * @param {Document} query
   * @returns {AsyncGenerator<Document>}
   */
  events(query = {}, timeoutMs = tv._asDefault(60_000)) {
    return this.#events(copy(query), timeoutMs);
  }

  /** @param {Document} query @param {number} timeoutMs */
  async *#events(query, timeoutMs) {
    let deadline = deadlineIn(timeoutMs);
    const { era } = await this.history(timeoutMs);
    for (let failures = 0; ; failures++) {
      let hasWorked = false;
      try {
        for await (const { position, event } of this.#stream(era, this.#target("/v1/events", query), deadline)) {
          query.after = position;
          hasWorked = true;
          if (event) yield event;
        }
      } catch (error) {
        if (!(error instanceof tv.Unavailable)) throw error;
        if (hasWorked) {
          deadline = deadlineIn(timeoutMs);
          failures = 0;
        }
        const pause = tv.pauseMs(failures, error.retryAfterMs);
        if (pause > left(deadline)) throw error;
        if (!(error instanceof CommitteeChanged)) this._nextNode();
        await sleep(pause);
      }
    }
  }

  /**
   * Yields the blocks of one connection, and throws Unavailable at its end. The deadline is for connecting.
   * @param {string} era @param {string} target @param {number} deadline
   */
  async *#stream(era, target, deadline) {
    await this.get("/v1/reader", {}, timeoutUntil(deadline)); // finds a working node, and corrects the clock for the token
    if (this.era !== era) {
      throw new tv.TallyvaultError("the cluster has entered a new era, which uses the numbers of lost leaves again: choose a new position");
    }
    const [node] = this._nodes;
    const token = tv.token(this.key, this.genesis.cluster, this.clock.nowMs() / 1000);
    const opened = node.asUnavailable(node.open());
    try {
      const requested = opened.then((socket) => requestStream(socket, new URL(target, node.url), token));
      const response = await before(deadline, new Error("timed out"), requested);
      for await (const block of blocks(node.bodyOf(response).setEncoding("utf8"))) {
        await node.followHint(response.headers); // for each block, because a request for the chain can fail
        node.checkMember(await opened);
        yield block;
      }
    } catch (error) {
      throw error instanceof tv.TallyvaultError ? error : node.failure(error);
    } finally {
      opened.then((socket) => socket.destroy(), () => {});
    }
    throw new tv.Unavailable(`${node.url}: the stream of events ended`);
  }

  /** @param {string} name @param {number} deadline @returns {Promise<Document>} */
  async #schema(name, deadline) {
    const unknown = new InvalidCommand(`the cluster has no command ${inspect(name)}: /reference on any node lists the commands`);
    if (!/^[a-z]+(_[a-z]+)*$/.test(name)) throw unknown;
    const title = name.replace(/(?:^|_)(.)/g, (_, letter) => letter.toUpperCase());
    try {
      const schema = this.#schemas.get(name) ?? (await this.get(`/v1/schemas/${title}Payload`, {}, timeoutUntil(deadline)));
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
    const { lane } = schema.properties;
    if (!new RegExp(lane.pattern).test(this.lane)) throw new InvalidCommand(`the lane is ${inspect(this.lane)}: give connect a ${lane.description}`);
    if (!isRecord(fields)) throw new InvalidCommand(`the fields of ${name} are ${inspect(fields)}: give an object`);
    const own = withoutHeader(schema.properties);
    if (own.quality) fields.quality ??= { clock_sync: "ntp", meter_status: "ok" };
    if (own.proof && !fields.proof) {
      if (!(fields.public_key instanceof tv.Key)) {
        throw new InvalidCommand(`${name}.public_key is not a Key: give Key.load(FILE), or a public key in hex with its proof`);
      }
      Object.assign(fields, await this.#possession(fields.public_key, deadline));
    }
    return encodeObject(fields, { ...schema, properties: own }, name);
  }

  /**
   * Returns a new public key with the proof that the caller has its private key.
   * @param {tv.Key} key @param {number} deadline
   */
  async #possession(key, deadline) {
    const { principal, role } = await this.get("/v1/reader", {}, timeoutUntil(deadline));
    const claim = { cluster: this.genesis.cluster, principal, role, key: key.public.toString("hex") };
    const proof = key.sign(tv.pae(payloadType("possession"), Buffer.from(JSON.stringify(claim))));
    return { public_key: claim.key, proof: proof.toString("hex") };
  }

  /** @param {number} deadline @returns {Promise<Document>} */
  #laneState(deadline) {
    return this.get("/v1/lanes", { key: this.key.id, lane: this.lane, consistency: "linearizable" }, timeoutUntil(deadline));
  }

  /**
   * Returns a nonce above the lane's last one, and above those of signed commands that can still take effect.
   * @param {number} deadline
   */
  async #nextNonce(deadline) {
    const { lanes } = await this.#laneState(deadline);
    const last = BigInt(lanes[0].last_nonce);
    let highest = last;
    for (const [command, nonce] of this.#reserved) {
      if (nonce <= last) this.#reserved.delete(command);
      if (nonce > highest) highest = nonce;
    }
    return highest + 1n;
  }

  /** @param {string} name @param {Document} body @param {number} deadline */
  async #sign(name, body, deadline) {
    for (const pending of this.#unknown.values()) {
      if (pending.payloadType === payloadType(name) && isDeepStrictEqual(bodyOf(pending), body)) throw new CommandPending(pending);
    }
    const nonce = await this.#nextNonce(deadline);
    if (!left(deadline)) throw notSigned(name);
    const now = this.clock.nowMs();
    /** @type {Document} */
    const header = {
      cluster: this.genesis.cluster,
      era: this.era,
      lane: this.lane,
      nonce: String(nonce),
      issued_at: now,
      // Without the random part, equal payments of two programs in one millisecond would be one command.
      expires_at: now + COMMAND_TTL_MS - crypto.randomInt(COMMAND_TTL_MS / 100),
      signer: this.key.id,
    };
    if (this.#schemas.get(name)?.properties.salt) header.salt = crypto.randomBytes(16).toString("hex");
    const envelope = tv.Envelope.sign(payloadType(name), Buffer.from(JSON.stringify({ ...header, ...body })), this.key);
    this.#reserved.set(envelope.identity, nonce);
    return envelope;
  }

  /**
   * Returns an outcome or a problem. A refusal needs two nodes: a Byzantine one could provoke a second payment.
   * @param {tv.Envelope} envelope @param {number} deadline
   */
  async #confirmedResult(envelope, deadline) {
    /** @type {Map<string, Set<string>>} */
    const statedBy = new Map();
    let known = this.committee.history;
    for (let attempt = 0; ; attempt++) {
      if (attempt >= this._nodes.length) await this._search(deadline);
      if (known !== this.committee.history) statedBy.clear(); // a change of the committee voids earlier statements
      known = this.committee.history;
      const [node] = this._nodes;
      let obstacle = new tv.Unavailable("no second node has confirmed the refusal");
      try {
        const result = await this.#post(envelope, deadline);
        if (result.accepted && !result.refused?.length) return result;
        const nodes = statedBy.get(refusalsIn(result)) ?? new Set();
        statedBy.set(refusalsIn(result), nodes.add(node.url));
        if (known === this.committee.history && nodes.size >= Math.min(2, this._nodes.length)) return result;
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
    const [line] = await this.postBatch([envelope.json()], { deadline });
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
      return await this.get(`/v1/commands/${envelope.identity}`, { min_index: index }, timeoutUntil(deadline));
    } catch (error) {
      if (hasCode(error, "NotFound")) return null;
      throw error;
    }
  }
}

/** @param {number} deadline */
const left = (deadline) => Math.max(0, deadline - performance.now());

/** The timeout of a call within another one. @param {number} deadline */
const timeoutUntil = (deadline) => tv._asDefault(left(deadline), deadline);

/** @param {number} timeoutMs */
function deadlineIn(timeoutMs) {
  if (tv._isDefault(timeoutMs)) return tv._asDefault(performance.now() + timeoutMs);
  if (typeof timeoutMs !== "number" || !(timeoutMs >= 0)) throw wrongArgument("the timeout", timeoutMs, "give a number of milliseconds");
  return performance.now() + timeoutMs;
}

/**
 * Waits for a promise, or throws late at the deadline.
 * @template T
 * @param {number} deadline @param {Error} late @param {Promise<T>} promise
 * @returns {Promise<T>}
 */
function before(deadline, late, promise) {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(reject, Math.min(left(deadline), MAX_TIMER_MS), late);
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** @param {string} name */
const notSigned = (name) => new tv.Unavailable(`the timeout ended before ${name} was signed: call again`);

/** @param {string} name @param {unknown} value @param {string} nextStep */
const wrongArgument = (name, value, nextStep) => new tv.TallyvaultError(`${name} is ${inspect(value)}: ${nextStep}`);

/** @param {Options} options */
function checkOptions(options) {
  if (!isRecord(options) || Object.keys(options).some((name) => !["urls", "lane", "via", "chainFile"].includes(name))) {
    throw wrongArgument("the last argument", options, "give an object with no other options than urls and lane, or via and chainFile");
  }
  if (!Array.isArray(options.urls ?? [])) throw wrongArgument("urls", options.urls, "give a list of URLs");
}

/** @param {unknown} value */
const isRecord = (value) => Object.prototype.toString.call(value) === "[object Object]";

/**
 * Copies an argument in depth, because the caller may change it while the call waits.
 * @param {any} value
 * @returns {any}
 */
function copy(value) {
  if (Array.isArray(value)) return Array.from(value, copy);
  if (!isRecord(value) || value instanceof tv.Key) return value;
  return Object.fromEntries(Object.entries(value).map(([field, item]) => [field, copy(item)]));
}

/**
 * Checks and copies the argument of send.
 * @param {tv.Envelope | string | Buffer} signed
 */
function envelopeOf(signed) {
  try {
    const envelope = tv.Envelope.parse(signed instanceof tv.Envelope ? signed.json() : signed);
    bodyOf(envelope); // throws unless the payload is JSON
    return envelope;
  } catch (cause) {
    throw new InvalidCommand("send got no signed command: give an Envelope, or the text of its json()", { cause });
  }
}

/** @param {Document} fields */
const withoutHeader = (fields) => Object.fromEntries(Object.entries(fields).filter(([field]) => !FILLED_IN.includes(field)));

/** @param {tv.Envelope} envelope */
const bodyOf = (envelope) => withoutHeader(JSON.parse(String(envelope.payload)));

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
  const headers = { Host: url.host, Authorization: `Bearer ${token}`, "Accept-Encoding": "gzip", "Tallyvault-Follow": "committee" };
  /** @type {http.IncomingMessage} */
  const response = await new Promise((resolve, reject) => {
    http.get({ createConnection: () => socket, path: url.pathname + url.search, headers }, resolve).on("error", reject);
  });
  if (response.statusCode === 200) return response;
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
      const event = JSON.parse(block.data ?? "null");
      if (block.event === "end" && event?.reason === "committee_changed") throw new CommitteeChanged("the committee has changed");
      if (block.id && block.event !== "end") yield { position: block.id, event };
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
  if (path.endsWith(".measured_at") && value > 0 && value < MIN_TIME_MS) throw invalid("Unix milliseconds, not seconds");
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
