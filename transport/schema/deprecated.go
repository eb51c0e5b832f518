package schema

import "encoding/json"

// Deprecated: use [Standalone].
func Alone(name string, components map[string]json.RawMessage) (json.RawMessage, error) {
	return Standalone(name, components)
}
