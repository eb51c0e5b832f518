package e62c18a4

import (
	"bytes"
	"errors"
	"reflect"

	"github.com/tallyvault/tallyvault/fsm/strict"
)

type receiptKind struct {
	name  string
	typ   reflect.Type
	codec *strict.Codec
}

func kindOf[T any](name string) receiptKind {
	return receiptKind{name, reflect.TypeFor[T](), strict.Compile(new(T))}
}

var receiptKinds = []receiptKind{
	kindOf[SettlementReceipt]("settlement"),
	kindOf[ReleaseReceipt]("release"),
	kindOf[ReadingReceipt]("reading"),
	kindOf[ThresholdReceipt]("threshold"),
	kindOf[EvidenceReceipt]("evidence"),
	kindOf[CutReceipt]("cut"),
	kindOf[PolicyReceipt]("policy"),
	kindOf[DisbursementReceipt]("disbursement"),
	kindOf[WithdrawalReceipt]("withdrawal"),
	kindOf[PauseReceipt]("pause"),
}

// ParseReceipt decodes a receipt leaf strictly. The body is a pointer to one of the receipt types
// of this package.
func ParseReceipt(leaf []byte) (kind string, body any, err error) {
	for _, k := range receiptKinds {
		if bytes.HasPrefix(leaf, []byte(`{"kind":"`+k.name+`",`)) {
			body = reflect.New(k.typ).Interface()
			if err := k.codec.Decode(leaf, body); err != nil {
				return "", nil, err
			}
			return k.name, body, nil
		}
	}
	return "", nil, errors.New("the leaf is no receipt of release " + Number)
}

// IsReceipt reports whether a leaf is a receipt of the release.
func IsReceipt(leaf []byte) bool {
	_, _, err := ParseReceipt(leaf)
	return err == nil
}
