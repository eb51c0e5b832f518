// Package strict reads and writes the JSON of payloads, genesis files and receipts. The
// parser is a part of the replicated rules: all replicas must accept and refuse exactly the
// same bytes.
//
// # Refused input
//
//   - Member names that are unknown, duplicate or in another case.
//   - Missing members that are not optional, and null anywhere.
//   - Data after the object, and invalid UTF-8.
//   - Numbers with a fraction or an exponent, or out of range, and decimals that are not
//     canonical ("01", "+1", "-0").
//   - Upper-case hex, and lists of more than [MaxList] elements.
//
// # Go to JSON
//
//	uint64, Amount            decimal string   "18446744073709551615"
//	int64, uint32, uint16, uint8  number       1764000000000
//	[N]byte                   lower-case hex   "00ff…"
//	[]byte                    lower-case hex   "00ff…"
//	string, bool              string, boolean
//	struct, []T               object, array
//	*T                        optional T
//
// Members are named by the `json` tag; `,optional` marks a member that may be
// missing and is left out when it is zero. Embedded structs are flattened.
// Encode writes members in the order of the struct's fields, without white
// space, so one value has one encoding.
//
// The package github.com/go-json-experiment/json/jsontext reads the tokens and refuses
// invalid UTF-8. Plain ASCII without white space takes a shorter way to the same result (compact.go).
package strict
