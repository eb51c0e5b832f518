//go:build !linux

package open

import "net"

// knowsUsers reports whether whyForeign keeps all other users out.
func knowsUsers() bool { return false }

func underWSL() bool { return false }

// whyForeign refuses no connection, since it cannot find the user at the other end on this system.
func whyForeign(net.Conn) string { return "" }
