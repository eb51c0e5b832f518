package keyfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/tallyvault/tallyvault/transport/client/keytext"
)

// WorkFactor is the binary logarithm of scrypt's cost for new files. It takes about a second on a current
// machine and is the default of age. Only tests lower it: no flag or setting may weaken a user's key file.
var WorkFactor = 18

const (
	// maxWorkFactor bounds the time to open a file from another person.
	maxWorkFactor = 20

	// maxPlain bounds the decrypted content.
	maxPlain = 16 << 10
)

// ErrPassphrase means that the passphrase does not open the file.
var ErrPassphrase = errors.New("wrong passphrase")

func encrypt(content []byte, passphrase string, factor int) ([]byte, error) {
	recipient, err := age.NewScryptRecipient(passphrase)
	if err != nil {
		return nil, err
	}
	recipient.SetWorkFactor(factor)
	var sealed bytes.Buffer
	armored := armor.NewWriter(&sealed)
	plain, err := age.Encrypt(armored, recipient)
	if err != nil {
		return nil, err
	}
	_, err = plain.Write(content)
	err = cmp.Or(err, plain.Close(), armored.Close())
	return sealed.Bytes(), err
}

func decrypt(content []byte, passphrase string) ([]byte, error) {
	if passphrase == "" {
		return nil, fmt.Errorf("%w: it is empty and the file is encrypted", ErrPassphrase)
	}
	identity, err := age.NewScryptIdentity(passphrase)
	if err != nil {
		return nil, err
	}
	identity.SetMaxWorkFactor(maxWorkFactor)
	opened, err := age.Decrypt(armor.NewReader(bytes.NewReader(content)), identity)
	var mismatch *age.NoIdentityMatchError
	switch {
	case errors.As(err, &mismatch):
		return nil, fmt.Errorf("%w (or the file was encrypted in another way): %w", ErrPassphrase, err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", keytext.ErrDamaged, err)
	}
	plain, err := io.ReadAll(io.LimitReader(opened, maxPlain))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", keytext.ErrDamaged, err)
	}
	return plain, nil
}
