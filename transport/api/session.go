package api

import (
	"net/netip"
	"strings"
)

// Reader is the owner of the key with which a request reads.
type Reader struct {
	Principal   string `json:"principal,omitempty" doc:"absent without a token"`
	DisplayName string `json:"display_name,omitempty" doc:"name for people, beside the id" example:"Green Credit Union"`
	Role        string `json:"role,omitempty"`
	Everything  bool   `json:"everything" doc:"whether the caller may read all records"`
	Treasury    bool   `json:"treasury" doc:"whether the caller may read disbursements and the totals of the treasury"`
	Uses        Uses   `json:"uses,omitzero" doc:"only in a fund, and for a caller who may read records"`
}

// Uses names the parts that a fund uses. It is zero for other clusters, and from nodes of older releases.
type Uses struct {
	Claims   bool `json:"claims" doc:"a market gets its readings in monthly claims, or is set up for them"`
	Gateways bool `json:"gateways" doc:"a market has got readings outside of monthly claims"`
	Treasury bool `json:"treasury" doc:"the treasury has money, a debt or a disbursement; false if the caller may not read it"`
}

// SessionLink opens the pages of a node in a browser, once.
type SessionLink struct {
	Path  string `json:"path" doc:"path of the link on the responding node"`
	Until int64  `json:"until" doc:"unix ms; the link ends then"`
}

// IsLoopback reports whether a host name or address leads to the computer of the program that uses it. No
// link to a session works there.
func IsLoopback(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().IsLoopback() || ip.IsUnspecified()
	}
	return host == "localhost" || strings.HasSuffix(host, ".localhost")
}
