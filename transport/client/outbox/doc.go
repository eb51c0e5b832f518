// Package outbox keeps a gateway's measurements on disk and sends them until the cluster has
// paid for them or refused them.
//
// # Guarantees
//
// [Outbox.Store] returns after the measurement is on disk. From then on the outbox sends it until
// it is accepted or finally refused, through power cuts, days without a network, and changes of
// the leader. No measurement takes effect twice: at any time at most one signed command for it
// can still be accepted.
//
// # Sending
//
// One signature covers up to 512 measurements, of as many meters as have some. The cluster accepts
// or refuses each of them by itself. A meter has no further measurement on its way meanwhile, so a
// later reading can never be closed while an earlier one waits. If there are more, the meters take
// turns. At most 8 commands wait for their outcome at a time.
//
// A signed command is valid for a few minutes only, so the outbox signs measurements when it
// sends them. It writes the signed bytes to disk before it sends them. While the outcome is
// unknown, it sends the same bytes again, which is always safe. It signs another command for one
// of the measurements only when the first one can never be accepted any more:
//
//   - The refusal is replicated and temporary: a wrong clock, a limit, or a pause of the market.
//   - API servers answer Expired, WrongEra or NonceReplay, a majority confirms the last nonce of the lane,
//     and the log does not contain the command up to there.
//
// A lane is a sequence of nonces of one key. Each meter has its own, and a command uses that of its
// first meter. The cluster refuses a whole command on the lane of an unregistered meter. So the
// command uses a numbered lane, 12 to 15, until the cluster has decided a measurement of that meter.
//
// A refusal counts when two nodes confirm it, unless the client knows only one. SettlementConflict,
// MalformedPayload and MeterMismatch are final, but a meter that is not registered yet waits for that.
// After any other refusal the outbox waits, longer each time, and later measurements of the same meter
// wait too. That includes codes of a newer release. While a market has no room for open readings, all
// its meters wait in that way, and the outbox tries it with one reading.
//
// A market with a price series refuses measurements after its last price. They wait in order, and earlier ones
// are still sent. The outbox tries the market with the oldest refused one, at least once a minute, and
// [Outbox.PriceWaits] describes the wait. A measurement that waits longer than the market's max_reading_age is refused.
//
// Nonces are on disk. If the disk is lost, or replaced by an old copy, the outbox reads the last
// nonce of each lane from the cluster. If the gateway then stores its measurements again, the
// cluster refuses those that it had accepted before as duplicates.
//
// The outbox uses the client's time, see [client.Client.Now]. A wrong local clock costs one
// refusal, which two nodes must confirm.
//
// # Stages of a measurement
//
// The outbox receives the cluster's events, from a position in the journal that it keeps on disk.
// They move a measurement through these stages:
//
//	stored -> sent -> accepted -> settled -> paid
//	            |        +-> baseline, rejected, quorum_failed, superseded
//	            +-> refused
//
// In addition, each stage becomes final when a checkpoint cosigned by the committee covers it.
//
// New measurements go first. While Store or the sender waits for the file, the outbox applies only a few more
// events, so a wave of settlements hardly delays them.
//
// The settlement of a settled measurement can be disputed. That changes no stage, and nothing is sent
// again. [Status] counts the open disputes, also while the undisputed rest is paid. After an upheld
// dispute it states how many register units of the settlement were refunded or restored.
//
// # First readings
//
// Units from before a meter's baseline are never paid. So until the file shows that a meter has a base,
// its oldest expired measurement returns from quorum_failed to stored, after every expiry. If it is
// then rejected, or refused as too old, the next expired one takes its place. Later measurements
// are sent as usual. After a start or an outage, the outbox first waits up to 10 seconds for the events
// that it has missed, if a first reading was open.
//
// Oracles can still accept a later reading while the first one is not open, for example while the gateway
// is off. The earlier units are then lost. A meter that is registered with a start has no such risk.
//
// # A new key
//
// After a rotation, open the same file with the new key. Commands that the old key has signed are sent until their
// outcome is known. If that key has ended and the log lacks them, the new key signs their measurements.
// A file of a release before v1.2.0 does not name its provider, so open it once with its old key first.
//
// # New eras
//
// A recovery can lose the end of the journal, even a final one. The outbox then takes back every stage that
// rested on a lost leaf. It sends a measurement again if its acceptance is lost, and otherwise reads its later
// stages again. So a gateway must keep its file: it may have the only copy of those measurements.
//
// # Other releases
//
// The file has a version. [Open] refuses a newer one and leaves it untouched. A file belongs to one
// cluster and one provider, with one exception: `tallyvault migrate` carries a cluster of release e62c18a4
// into a new one, and Open migrates a file of that release to the cluster in its [Config]. That is one
// transaction, which holds the whole file in memory. A copy with the ending .e62c18a4 stays beside it.
//
//   - A measurement that the old cluster accepted or refused keeps its stage and is never sent again.
//     Its numbers move to [Status].Archived.
//   - A stored measurement, or one without a known outcome, is signed for the new cluster. Each meter
//     starts there from its last credited reading. So if the old cluster has paid for the measurement,
//     the new one refuses it with SettlementConflict and the reason "closed".
//   - A stored measurement with an invalid ClockSync or MeterStatus becomes refused. If its meter has
//     a baseline, the next credited reading includes its units.
//
// # Limits
//
// The outbox holds [Config].Capacity measurements. When it is full, it drops the oldest
// measurements whose last stage is final. If there are none, Store returns [ErrFull] and stores
// nothing. Memory use depends on the batch size and the number of meters only.
package outbox
