package peer

import (
	"errors"
	"fmt"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/time/rate"

	"github.com/tallyvault/tallyvault/internal/coding"
)

const (
	// packFrom is the shortest write that is packed. Heartbeats, single commands and most calls are shorter.
	packFrom = 4 << 10
	// A port packs so many bytes in a second, and so many at once. That covers a slow link, and costs one or two percent
	// of a core on a fast one, where the rest goes out as it is.
	packedPerSecond = 2 << 20
	packedAtOnce    = 16 << 20
	// unpackWindow is the largest window of zstd that a frame may state.
	unpackWindow = 1 << 20
)

// A packer packs and unpacks the frames of all connections of a port.
type packer struct {
	budget  *rate.Limiter // of bytes to pack
	decoder *zstd.Decoder
}

func newPacker() (*packer, error) {
	decoder, err := zstd.NewReader(nil,
		zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(unpackWindow), zstd.WithDecodeAllCapLimit(true))
	if err != nil {
		return nil, fmt.Errorf("prepare unpacking: %w", err)
	}
	return &packer{budget: rate.NewLimiter(packedPerSecond, packedAtOnce), decoder: decoder}, nil
}

// pack returns nil if the content should stay as it is.
func (p *packer) pack(content []byte) []byte {
	if len(content) < packFrom || !p.budget.AllowN(time.Now(), len(content)) {
		return nil
	}
	packed := coding.Pack(coding.Zstd, content)
	if len(packed) >= len(content) {
		return nil
	}
	return packed
}

// unpack returns at most maxFrameBytes. It refuses padding, which would count as progress.
func (p *packer) unpack(packed []byte) ([]byte, error) {
	content, err := p.decoder.DecodeAll(packed, make([]byte, 0, maxFrameBytes))
	if err != nil {
		return nil, fmt.Errorf("unpack a frame of at most %d bytes: %w", maxFrameBytes, err)
	}
	if len(content) < packFrom || len(content) <= len(packed) {
		return nil, errors.New("the peer sends a packed frame with too little content")
	}
	return content, nil
}
