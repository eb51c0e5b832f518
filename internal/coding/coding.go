// Package coding packs and unpacks bodies with the content codings of HTTP, zstd and gzip.
//
// A reader always has a limit on the unpacked size, since a few packed bytes can stand for gigabytes. No writer keeps an
// encoder while it waits for the network, so the encoders' memory does not grow with the number of slow peers.
//
// # Files
//
//	coding.go   the names, and the choice among them
//	pack.go     whole bodies, and bodies in pieces
//	reader.go   unpacking, with its limits
package coding

import (
	"strconv"
	"strings"
)

// The codings, as HTTP names them.
const (
	Zstd = "zstd"
	Gzip = "gzip"
	// Accepted is the value of the header Accept-Encoding of a program that uses [NewReader].
	Accepted = Zstd + ", " + Gzip
)

// Worthwhile is the length from which packing saves a packet.
const Worthwhile = 1024

// Choose returns the offered coding that the value of a header Accept-Encoding ranks highest. Among equals the first
// offer wins. It returns "" if the body should stay as it is.
func Choose(header string, offers ...string) string {
	weights := weightsOf(header)
	chosen := ""
	highest := 0.0
	for _, name := range offers {
		weight, named := weights[name]
		if !named {
			weight = weights["*"]
		}
		if weight > highest {
			chosen = name
			highest = weight
		}
	}
	if weights[identity] > highest {
		return ""
	}
	return chosen
}

// weightsOf returns the weight of each coding in a header. A weight that cannot be read counts as a refusal.
func weightsOf(header string) map[string]float64 {
	weights := map[string]float64{}
	for item := range strings.SplitSeq(header, ",") {
		name, parameter, weighted := strings.Cut(item, ";")
		if strings.TrimSpace(name) == "" {
			continue
		}
		weight := 1.0
		if weighted {
			number := strings.TrimPrefix(strings.ToLower(strings.TrimSpace(parameter)), "q=")
			weight, _ = strconv.ParseFloat(number, 64)
		}
		weights[canonical(name)] = weight
	}
	return weights
}

const identity = "identity"

// canonical returns the one spelling of a coding's name.
func canonical(name string) string {
	switch name = strings.ToLower(strings.TrimSpace(name)); name {
	case "":
		return identity
	case "x-gzip":
		return Gzip
	}
	return name
}
