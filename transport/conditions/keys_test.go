package conditions

import (
	"strings"
	"testing"

	"github.com/tallyvault/tallyvault/fsm"
	"github.com/tallyvault/tallyvault/fsm/envelope"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/internal/keyuse"
	"github.com/tallyvault/tallyvault/transport/internal/waiting"
)

func (v *village) key(name string) *fsm.Key {
	public := publicKey(name)
	key, _ := v.View().Key(envelope.KeyIDOf(public[:]))
	return key
}

// rotate replaces the key NAME by NAME-2. The old one stays valid for so many ticks.
func (v *village) rotate(name string, ticks uint64) {
	next := genesis.Possession{Cluster: v.View().Cluster(), Principal: name, Role: v.key(name).Role, Key: publicKey(name + "-2")}
	v.do(name, fsm.TypeRotateKey, fsm.RotateKey{
		Header: v.header("0"), PublicKey: next.Key, Proof: next.Prove(privateKey(name + "-2")), OverlapBlocks: 15 * ticks,
	})
}

func (v *village) read(key string, work keyuse.Work) { v.keyUses.Read(v.key(key), work, v.now) }

// sendWith submits readings in one command, after a quarter of an hour.
func (v *village) sendWith(key string, meters ...string) {
	v.tick(1)
	b := fsm.SubmitReadings{Header: v.header("1"), Market: "energy", Quality: fsm.Quality{ClockSync: "ntp", MeterStatus: "ok"}}
	b.Signer = new([16]byte(v.key(key).ID))
	for _, meter := range meters {
		b.Readings = append(b.Readings, fsm.ReadingRow{Meter: meter, Register: 1, MeasuredAt: v.now})
	}
	v.do(key, fsm.TypeSubmitReadings, b)
}

// wantOldKey checks that the condition is raised with a text, or not at all if the text is empty.
func (v *village) wantOldKey(text string) {
	v.t.Helper()
	found := v.sight().oldKeysInUse()
	if text == "" && len(found) > 0 {
		v.t.Fatalf("found %+v", found)
	}
	if text != "" && (len(found) != 1 || !strings.Contains(found[0].Sentence, text)) {
		v.t.Fatalf("found %+v, want %q", found, text)
	}
}

func TestOldKeyOfAnAgent(t *testing.T) {
	v := newVillage(t, nil)
	v.rotate("olga", 500)
	v.read("olga", keyuse.General) // the outcome of the rotation
	v.wantOldKey("")

	v.vote(v.send("roof", 1), accept, "olga")
	old := v.key("olga")
	v.wantOldKey("Key " + old.ID.String() + " of oracle olga expires on " + waiting.Date(waiting.TimeOf(v.View(), old.Until)))
	if f := v.sight().oldKeysInUse()[0]; f.Object != "olga" || f.Records != (Records{Provider: "olga"}) {
		t.Errorf("others may read %+v", f)
	}
	v.read("olga-2", keyuse.General)
	v.now += 60_000
	v.wantOldKey("olga") // a second program may only pause
	v.now += 60_000
	v.wantOldKey("")
}

func TestOldKeyOfADailyGateway(t *testing.T) {
	v := newVillage(t, nil)
	v.rotate("sunny", 500)
	v.sendWith("sunny", "shed")
	v.tick(90)
	v.sendWith("sunny-2", "roof")
	v.wantOldKey("a reading of shed")
	v.sendWith("sunny-2", "roof", "shed")
	v.wantOldKey("")
}

func TestOldKeyOfABackup(t *testing.T) {
	v := newVillage(t, nil)
	v.rotate("ann", 500)
	v.tick(1)
	v.read("ann", keyuse.Backup)
	v.tick(96)
	v.read("ann-2", keyuse.General)
	v.wantOldKey("a backup")
	v.read("ann-2", keyuse.Backup)
	v.wantOldKey("")
}

func TestOldKeyOfAnHourlyJobBesideTheNewKey(t *testing.T) {
	v := newVillage(t, nil)
	v.rotate("city", 500)
	for range 2 {
		v.tick(1)
		v.read("city", keyuse.General)
		v.tick(3)
		v.read("city-2", keyuse.General)
	}
	v.wantOldKey("city")
	v.tick(2)
	v.wantOldKey("")
}

func TestOldKeyOfAnAdmin(t *testing.T) {
	v := newVillage(t, nil)
	v.rotate("ann", 500)
	v.tick(1)
	v.deposit("treasury")
	v.wantOldKey("of admin ann")
}

func TestOldKeyEndsWithoutASuccessor(t *testing.T) {
	for name, end := range map[string]func(*village){
		"it expires": func(v *village) {
			v.tick(190)
			v.sendWith("sunny", "roof")
			v.tick(10)
		},
		"it is unused": func(v *village) { v.tick(105) },
		"it is revoked": func(v *village) {
			v.do("sunny-2", fsm.TypeRevokeKey, fsm.RevokeKey{Header: v.header("0"), Key: v.key("sunny").ID})
		},
		"it is the last key": func(v *village) {
			v.do("sunny-2", fsm.TypeRevokeKey, fsm.RevokeKey{Header: v.header("0"), Key: v.key("sunny-2").ID})
			if len(v.sight().endingKeys()) != 1 {
				v.t.Error("key_ending is not raised")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := newVillage(t, nil)
			v.rotate("sunny", 200)
			v.sendWith("sunny", "roof")
			v.wantOldKey("sunny")
			end(v)
			v.wantOldKey("")
		})
	}
}
