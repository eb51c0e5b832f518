package outbox

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/tallyvault/tallyvault/fsm/envelope"
)

// owner is the cluster, key and provider that use a file.
type owner struct {
	cluster  [16]byte
	key      envelope.KeyID
	provider string
}

// String returns the form in which the file has cluster and key.
func (o owner) String() string { return o.clusterPart() + o.key.String() }

func (o owner) clusterPart() string { return "cluster " + hex.EncodeToString(o.cluster[:]) + ", key " }

// takeOver assigns the file to an owner. A file stays with its cluster and its provider, who may change her key. A new
// key has nonces of its own. Releases before v1.2.0 did not write the provider.
func (t table) takeOver(next owner) (newKey bool, err error) {
	meta := t.bucket(bucketMeta)
	had := meta.Get(metaOwner)
	newKey = had != nil && string(had) != next.String()
	if newKey {
		if !bytes.HasPrefix(had, []byte(next.clusterPart())) {
			return false, fmt.Errorf("the outbox belongs to %s, not to %s", had, next)
		}
		if err := checkProvider(string(meta.Get(metaProvider)), had, next); err != nil {
			return false, err
		}
		if err := t.forgetLanes(); err != nil {
			return false, err
		}
	}
	return newKey, errors.Join(meta.Put(metaOwner, []byte(next.String())), meta.Put(metaProvider, []byte(next.provider)))
}

// checkProvider returns an error unless a file of another key is known to be of the same provider.
func checkProvider(provider string, had []byte, next owner) error {
	switch provider {
	case next.provider:
		return nil
	case "":
		return fmt.Errorf("the outbox belongs to %s, not to %s; if that is a new key of its provider, open it once with the earlier key first", had, next)
	}
	return fmt.Errorf("the outbox belongs to the provider %s, not to %s", provider, next.provider)
}

func (t table) forgetLanes() error {
	if err := t.tx.DeleteBucket(bucketLanes); err != nil {
		return err
	}
	_, err := t.tx.CreateBucket(bucketLanes)
	return err
}

// byFormerKey reports whether a command was signed before the gateway got its present key.
func (o *Outbox) byFormerKey(c *sentCommand) bool {
	return c.envelope.Signatures[0].KeyID != o.config.Signer.KeyID()
}
