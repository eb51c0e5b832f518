package explorer

import (
	"os"
	"strings"
	"time"

	"github.com/tallyvault/tallyvault/transport/internal/zone"
)

// zone returns the name of the reader's time zone: that of her browser, or else of her own computer, or else UTC.
func (v *visit) zone() string {
	if cookie, err := v.request.Cookie(zone.Cookie); err == nil && isZone(cookie.Value) {
		return cookie.Value
	}
	if c := v.pages.config; c.Own && c.Clock().Location() == time.Local {
		if name := computerZone(); isZone(name) {
			return name
		}
	}
	return time.UTC.String()
}

func isZone(name string) bool {
	_, err := zone.Load(name)
	return err == nil
}

// computerZone returns the name of this computer's time zone, or "" if it does not tell.
func computerZone() string {
	name, set := os.LookupEnv("TZ")
	if !set {
		name, _ = os.Readlink("/etc/localtime") // Windows has none
	}
	if _, below, isFile := strings.Cut(name, "zoneinfo/"); isFile {
		name = below
	}
	if name == "Etc/UTC" {
		return time.UTC.String()
	}
	return strings.TrimPrefix(name, ":")
}
